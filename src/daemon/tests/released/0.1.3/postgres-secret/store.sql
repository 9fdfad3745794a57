SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
CREATE SCHEMA "issuance a";
CREATE FUNCTION public.current_timeline(OUT system_id bigint, OUT timeline text) RETURNS record
    LANGUAGE plpgsql
    AS $$
BEGIN
    BEGIN
        system_id := (pg_control_system()).system_identifier;
    EXCEPTION WHEN OTHERS THEN NULL;
    END;
    BEGIN
        timeline := left(pg_walfile_name(pg_current_wal_lsn()), 8);
    EXCEPTION WHEN OTHERS THEN NULL;
    END;
END
$$;
CREATE FUNCTION public.refuse_older_node() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    RAISE EXCEPTION 'a later version of firedrilld has upgraded this database, and refuses a row of % without a checksum: upgrade this node', TG_TABLE_NAME;
END
$$;
SET default_tablespace = '';
SET default_table_access_method = heap;
CREATE TABLE "issuance a"._sqlx_migrations (
    version bigint NOT NULL,
    description text NOT NULL,
    installed_on timestamp with time zone DEFAULT now() NOT NULL,
    success boolean NOT NULL,
    checksum bytea NOT NULL,
    execution_time bigint NOT NULL
);
CREATE TABLE "issuance a".ahead (
    one bigint NOT NULL,
    from_window bigint NOT NULL,
    CONSTRAINT ahead_from_window_check CHECK ((from_window > 0)),
    CONSTRAINT ahead_one_check CHECK ((one = 1))
);
CREATE TABLE "issuance a".asked (
    one bigint NOT NULL,
    times bigint NOT NULL,
    CONSTRAINT asked_one_check CHECK ((one = 1))
);
CREATE TABLE "issuance a".calendar (
    one bigint NOT NULL,
    genesis_ms bigint NOT NULL,
    width bigint NOT NULL,
    CONSTRAINT calendar_one_check CHECK ((one = 1)),
    CONSTRAINT calendar_width_check CHECK ((width > 0))
);
CREATE TABLE "issuance a".had_peers (
    one bigint NOT NULL,
    CONSTRAINT had_peers_one_check CHECK ((one = 1))
);
CREATE TABLE "issuance a".heads (
    origin text NOT NULL,
    seq bigint NOT NULL,
    given_up bigint NOT NULL,
    CONSTRAINT heads_given_up_check CHECK ((given_up = ANY (ARRAY[(0)::bigint, (1)::bigint]))),
    CONSTRAINT heads_seq_check CHECK ((seq > 0))
);
CREATE TABLE "issuance a".opened (
    one bigint NOT NULL,
    times bigint NOT NULL,
    CONSTRAINT opened_one_check CHECK ((one = 1))
);
CREATE TABLE "issuance a".present (
    one bigint NOT NULL,
    boot_id text NOT NULL,
    uptime_us bigint NOT NULL,
    unix_us bigint NOT NULL,
    latest_us bigint,
    CONSTRAINT present_one_check CHECK ((one = 1))
);
CREATE TABLE "issuance a".promised (
    one bigint NOT NULL,
    epoch bigint NOT NULL,
    lasts_us bigint,
    CONSTRAINT promised_lasts_us_check CHECK ((lasts_us >= 0)),
    CONSTRAINT promised_one_check CHECK ((one = 1))
);
CREATE TABLE "issuance a".sealed (
    one bigint NOT NULL,
    id bigint NOT NULL,
    seal bigint NOT NULL,
    CONSTRAINT sealed_one_check CHECK ((one = 1))
);
CREATE TABLE "issuance a".spine (
    origin text NOT NULL COLLATE pg_catalog."C",
    seq bigint NOT NULL,
    repeats bigint NOT NULL,
    "window" bigint NOT NULL,
    from_window bigint NOT NULL,
    elapsed bigint NOT NULL,
    rate text NOT NULL,
    amount text NOT NULL,
    phase text,
    genesis_pegged bigint NOT NULL,
    epoch bigint,
    issuer text,
    seal bigint DEFAULT 0 NOT NULL,
    CONSTRAINT spine_repeats_check CHECK ((repeats >= 0)),
    CONSTRAINT spine_seq_check CHECK ((seq > 0))
);
CREATE TABLE public._sqlx_migrations (
    version bigint NOT NULL,
    description text NOT NULL,
    installed_on timestamp with time zone DEFAULT now() NOT NULL,
    success boolean NOT NULL,
    checksum bytea NOT NULL,
    execution_time bigint NOT NULL
);
CREATE TABLE public.accounts (
    account text NOT NULL COLLATE pg_catalog."C",
    currency text NOT NULL COLLATE pg_catalog."C",
    minor bigint NOT NULL,
    reserved bigint NOT NULL,
    seal bigint DEFAULT 0 NOT NULL,
    lines bigint DEFAULT 0 NOT NULL,
    line_ms bigint DEFAULT 0 NOT NULL
);
CREATE TABLE public.archived (
    one bigint NOT NULL,
    until_ms bigint NOT NULL,
    seal bigint NOT NULL,
    CONSTRAINT archived_one_check CHECK ((one = 1))
);
CREATE TABLE public.ledger_clock (
    one bigint NOT NULL,
    wall_ms bigint NOT NULL,
    at_ms bigint NOT NULL,
    redating bigint NOT NULL,
    seal bigint NOT NULL,
    CONSTRAINT ledger_clock_one_check CHECK ((one = 1))
);
CREATE TABLE public.ledger_copy (
    one bigint NOT NULL,
    identity text NOT NULL,
    seal bigint NOT NULL,
    CONSTRAINT ledger_copy_one_check CHECK ((one = 1))
);
CREATE TABLE public.ledger_currencies (
    currency text NOT NULL COLLATE pg_catalog."C",
    replaces text NOT NULL,
    carried bigint NOT NULL,
    seal bigint NOT NULL
);
CREATE TABLE public.ledger_forks (
    after_number bigint NOT NULL,
    until_number bigint NOT NULL,
    seal bigint NOT NULL
);
CREATE TABLE public.ledger_gaps (
    from_ms bigint NOT NULL,
    until_ms bigint NOT NULL,
    seal bigint NOT NULL
);
CREATE TABLE public.ledger_late_forks (
    after_number bigint NOT NULL
);
CREATE TABLE public.ledger_settings (
    name text NOT NULL COLLATE pg_catalog."C",
    value text NOT NULL,
    seal bigint NOT NULL
);
CREATE TABLE public.ledger_timeline (
    one bigint NOT NULL,
    system_id bigint,
    timeline text,
    CONSTRAINT ledger_timeline_one_check CHECK ((one = 1))
);
CREATE TABLE public.ledger_writes (
    node text NOT NULL COLLATE pg_catalog."C",
    slot bigint NOT NULL,
    writes bigint NOT NULL,
    CONSTRAINT ledger_writes_writes_check CHECK ((writes > 0))
);
CREATE TABLE public.lines (
    account text NOT NULL COLLATE pg_catalog."C",
    currency text NOT NULL COLLATE pg_catalog."C",
    number bigint NOT NULL,
    posting text NOT NULL,
    minor bigint NOT NULL,
    balance bigint NOT NULL,
    at_ms bigint NOT NULL,
    seal bigint NOT NULL,
    CONSTRAINT lines_number_check CHECK ((number > 0))
);
CREATE TABLE public.movements (
    scope text NOT NULL,
    key text NOT NULL,
    legs text NOT NULL,
    session text,
    seq bigint,
    link text,
    outcome text,
    seal bigint DEFAULT 0 NOT NULL,
    at_ms bigint DEFAULT 0 NOT NULL,
    CONSTRAINT movements_outcome_check CHECK ((outcome = ANY (ARRAY['posted'::text, 'insufficient_funds'::text, 'overflow'::text]))),
    CONSTRAINT movements_seq_check CHECK ((seq > 0))
);
CREATE TABLE public.positions (
    session text NOT NULL,
    account text NOT NULL,
    currency text NOT NULL,
    net bigint NOT NULL,
    need bigint NOT NULL,
    posted bigint NOT NULL,
    seal bigint DEFAULT 0 NOT NULL,
    CONSTRAINT positions_need_check CHECK ((need >= 0))
);
CREATE TABLE public.postings (
    id text NOT NULL,
    legs text NOT NULL,
    refused bigint NOT NULL,
    seal bigint DEFAULT 0 NOT NULL,
    at_ms bigint DEFAULT 0 NOT NULL
);
CREATE TABLE public.results (
    number bigint NOT NULL,
    session text NOT NULL,
    seal bigint NOT NULL
);
CREATE TABLE public.sealed (
    one bigint NOT NULL,
    id bigint NOT NULL,
    seal bigint NOT NULL,
    CONSTRAINT sealed_one_check CHECK ((one = 1))
);
CREATE TABLE public.sessions (
    id text NOT NULL COLLATE pg_catalog."C",
    scope text NOT NULL,
    node text NOT NULL,
    phase text NOT NULL,
    superseded text,
    chunk_width bigint,
    stamp_ms bigint NOT NULL,
    taken bigint NOT NULL,
    head text NOT NULL,
    report text,
    turn bigint DEFAULT 0 NOT NULL,
    seal bigint DEFAULT 0 NOT NULL,
    CONSTRAINT sessions_chunk_width_check CHECK ((chunk_width > 0)),
    CONSTRAINT sessions_phase_check CHECK ((phase = ANY (ARRAY['open'::text, 'netting'::text, 'replaying'::text, 'settled'::text])))
);
CREATE TABLE public.settled (
    one bigint NOT NULL,
    last bigint NOT NULL,
    CONSTRAINT settled_one_check CHECK ((one = 1))
);
CREATE TABLE public.swept (
    one bigint NOT NULL,
    times bigint NOT NULL,
    CONSTRAINT swept_one_check CHECK ((one = 1))
);
INSERT INTO "issuance a"._sqlx_migrations VALUES (1, 'rows', '2026-12-31 15:45:36.451308+00', true, '\xea2fd6d7d49353031f11e0d204bb12fe8f982d9908d8ebe3e49db47c7e8e8d562ca3a63ff86f9890f6917fbdfd70b1b5', 24552080);
INSERT INTO "issuance a"._sqlx_migrations VALUES (2, 'seals', '2026-12-31 15:45:36.477425+00', true, '\xca162ce07f97315c7ecf57acae1190e2188cb8dfd1550f108b22f13c405f7f1133e3aba30483436737bdc51bb113200c', 4557386);
INSERT INTO "issuance a".calendar VALUES (1, 0, 1);
INSERT INTO "issuance a".opened VALUES (1, 3);
INSERT INTO "issuance a".present VALUES (1, '3450acb5-8006-4f03-b55c-bfcd32e38312', 1511169383, 1764171970476576, NULL);
INSERT INTO "issuance a".sealed VALUES (1, 7455590805237855, 4173621088332053771);
INSERT INTO "issuance a".spine VALUES ('a.1764171936705', 1, 0, 2270489283, 2270489282, 1, '0.999999999999', '0.999999999999', '0.540621', 1, 0, 'a', 7022548502908119990);
INSERT INTO "issuance a".spine VALUES ('a.1764171936705', 2, 0, 2270489284, 2270489283, 1, '0.999999999999', '0.999999999999', '0.001367', 1, 0, 'a', 8334346854884079251);
INSERT INTO "issuance a".spine VALUES ('a.1764171938393', 1, 0, 2270489285, 2270489284, 1, '0.999999999999', '0.999999999999', '0.713077', 1, 0, 'a', 4241675463382420770);
INSERT INTO "issuance a".spine VALUES ('a.1764171938393', 2, 0, 2270489286, 2270489285, 1, '0.999999999999', '0.999999999999', '0.001365', 1, 0, 'a', 2925473170376877823);
INSERT INTO "issuance a".spine VALUES ('a.1764171938393', 3, 0, 2270489287, 2270489286, 1, '0.999999999999', '0.999999999999', '0.002651', 1, 0, 'a', 3154643927184204435);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 1, 0, 2270489288, 2270489287, 1, '0.999999999999', '0.999999999999', '0.675751', 1, 0, 'a', -7031519946916831915);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 2, 0, 2270489289, 2270489288, 1, '0.999999999999', '0.999999999999', '0.002649', 1, 0, 'a', -8804470647914828302);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 3, 0, 2270489290, 2270489289, 1, '0.999999999999', '0.999999999999', '0.002648', 1, 0, 'a', 1063874262744415295);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 4, 0, 2270489291, 2270489290, 1, '0.999999999999', '0.999999999999', '0.00136', 1, 0, 'a', 3074824801881442375);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 5, 0, 2270489292, 2270489291, 1, '0.999999999999', '0.999999999999', '0.002646', 1, 0, 'a', 1384614841476616751);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 6, 0, 2270489293, 2270489292, 1, '0.999999999999', '0.999999999999', '0.002645', 1, 0, 'a', -9092580896224016733);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 7, 0, 2270489294, 2270489293, 1, '0.999999999999', '0.999999999999', '0.00007', 1, 0, 'a', 1649502674913519028);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 8, 0, 2270489295, 2270489294, 1, '0.999999999999', '0.999999999999', '0.001356', 1, 0, 'a', 5148600255415352448);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 9, 0, 2270489296, 2270489295, 1, '0.999999999999', '0.999999999999', '0.000068', 1, 0, 'a', -6330376674930824902);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 10, 0, 2270489297, 2270489296, 1, '0.999999999999', '0.999999999999', '0.001354', 1, 0, 'a', -920310169494814667);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 11, 0, 2270489298, 2270489297, 1, '0.999999999999', '0.999999999999', '0.00264', 1, 0, 'a', 447932050698984280);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 12, 0, 2270489299, 2270489298, 1, '0.999999999999', '0.999999999999', '0.001352', 1, 0, 'a', -7726708827152961834);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 13, 0, 2270489300, 2270489299, 1, '0.999999999999', '0.999999999999', '0.001351', 1, 0, 'a', -4545803076173441579);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 14, 0, 2270489301, 2270489300, 1, '0.999999999999', '0.999999999999', '0.00135', 1, 0, 'a', 6104961499469351056);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 15, 0, 2270489302, 2270489301, 1, '0.999999999999', '0.999999999999', '0.002636', 1, 0, 'a', 7876097216057118337);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 16, 0, 2270489303, 2270489302, 1, '0.999999999999', '0.999999999999', '0.001348', 1, 0, 'a', 7572793769556284918);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 17, 0, 2270489304, 2270489303, 1, '0.999999999999', '0.999999999999', '0.001347', 1, 0, 'a', 7638454755091005523);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 18, 0, 2270489305, 2270489304, 1, '0.999999999999', '0.999999999999', '0.001346', 1, 0, 'a', 8073537752248501565);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 19, 0, 2270489306, 2270489305, 1, '0.999999999999', '0.999999999999', '0.001345', 1, 0, 'a', 6353742010649034666);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 20, 0, 2270489307, 2270489306, 1, '0.999999999999', '0.999999999999', '0.002631', 1, 0, 'a', 8918722561225231473);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 21, 0, 2270489308, 2270489307, 1, '0.999999999999', '0.999999999999', '0.001343', 1, 0, 'a', -4894404787186742066);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 22, 0, 2270489309, 2270489308, 1, '0.999999999999', '0.999999999999', '0.001342', 1, 0, 'a', 2846507171499575751);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 23, 0, 2270489310, 2270489309, 1, '0.999999999999', '0.999999999999', '0.002628', 1, 0, 'a', 6247294369892660545);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 24, 0, 2270489311, 2270489310, 1, '0.999999999999', '0.999999999999', '0.000053', 1, 0, 'a', 2612268398808036866);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 25, 0, 2270489312, 2270489311, 1, '0.999999999999', '0.999999999999', '0.002626', 1, 0, 'a', 3045573371733415825);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 26, 0, 2270489313, 2270489312, 1, '0.999999999999', '0.999999999999', '0.001338', 1, 0, 'a', 720483890143456116);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 27, 0, 2270489314, 2270489313, 1, '0.999999999999', '0.999999999999', '0.001337', 1, 0, 'a', -1519154152085089712);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 28, 0, 2270489315, 2270489314, 1, '0.999999999999', '0.999999999999', '0.002623', 1, 0, 'a', 8315082530259968379);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 29, 0, 2270489316, 2270489315, 1, '0.999999999999', '0.999999999999', '0.002622', 1, 0, 'a', -1116891448042502325);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 30, 0, 2270489317, 2270489316, 1, '0.999999999999', '0.999999999999', '0.002621', 1, 0, 'a', -1887461162188758490);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 31, 0, 2270489318, 2270489317, 1, '0.999999999999', '0.999999999999', '0.001333', 1, 0, 'a', 2824324898808901479);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 32, 0, 2270489319, 2270489318, 1, '0.999999999999', '0.999999999999', '0.000045', 1, 0, 'a', 4258248113449524467);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 33, 0, 2270489320, 2270489319, 1, '0.999999999999', '0.999999999999', '0.002618', 1, 0, 'a', -3973648631683778036);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 34, 0, 2270489321, 2270489320, 1, '0.999999999999', '0.999999999999', '0.00133', 1, 0, 'a', -7035790382467091614);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 35, 0, 2270489322, 2270489321, 1, '0.999999999999', '0.999999999999', '0.002616', 1, 0, 'a', 4588967420496286044);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 36, 0, 2270489323, 2270489322, 1, '0.999999999999', '0.999999999999', '0.001328', 1, 0, 'a', 8580677093138844531);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 37, 0, 2270489324, 2270489323, 1, '0.999999999999', '0.999999999999', '0.001327', 1, 0, 'a', -6469910678695423084);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 38, 0, 2270489325, 2270489324, 1, '0.999999999999', '0.999999999999', '0.002613', 1, 0, 'a', 7945964805403112981);
INSERT INTO "issuance a".spine VALUES ('a.1764171940694', 39, 0, 2270489326, 2270489325, 1, '0.999999999999', '0.999999999999', '0.002612', 1, 0, 'a', -4298781913823264108);
INSERT INTO public._sqlx_migrations VALUES (1, 'netting', '2026-12-31 15:45:36.553137+00', true, '\x2fff631c33472441d6384dfc474c20327a0c48304bc58c18da5b5801a89caa5046217cbdd9b6115bbdcb2c87c154ec0a', 20363423);
INSERT INTO public._sqlx_migrations VALUES (2, 'positions', '2026-12-31 15:45:36.553137+00', true, '\xb849823c3fe59ebcfb8008d20e6e928ec3d3af79331334390e4ea2945f1d72f7fec08896367e8947af38327ce68a22ae', 8113695);
INSERT INTO public._sqlx_migrations VALUES (3, 'seals', '2026-12-31 15:45:36.553137+00', true, '\x7a3396010327323bbe657e0e3058cd7fd0203852e65477613ae650c4d646bd235a9f8af4c94df529bdc5e08aba23d092', 23358447);
INSERT INTO public._sqlx_migrations VALUES (4, 'upkeep', '2026-12-31 15:45:36.553137+00', true, '\x1857950d9afc449779303330c1aea0e66d3a2329b7ca7235ff4aaecc53af5cfef4d1c9c00606ccb63b9430a8a0a07c80', 16142423);
INSERT INTO public._sqlx_migrations VALUES (5, 'verification', '2026-12-31 15:45:36.553137+00', true, '\x93f5a04f642eaacb6b5da5f66795b35f21cd3f315f61e6d6576b0b4bfd0798c20597a0f39e83f21f1692c90f5fbb4e34', 13325600);
INSERT INTO public.accounts VALUES ('platform:issuance', 'ZEQ', -3499, 0, -4361999866431125232, 1, 1798731970697);
INSERT INTO public.accounts VALUES ('wallet:treasury', 'ZEQ', 3499, 0, -364211322582021124, 1, 1798731970697);
INSERT INTO public.accounts VALUES ('platform:fees', 'EUR', 30, 0, 6229347821258842990, 1, 1798731970870);
INSERT INTO public.accounts VALUES ('external:bank', 'EUR', -1040, 0, 5355606690871990929, 3, 1798731970916);
INSERT INTO public.accounts VALUES ('wallet:bob', 'EUR', 257, 0, 5881010443636669796, 2, 1798731970947);
INSERT INTO public.accounts VALUES ('wallet:cy', 'EUR', 40, 0, -8107132022482487184, 2, 1798731970916);
INSERT INTO public.accounts VALUES ('wallet:ann', 'EUR', 713, 40, -8248119523517532606, 3, 1798731970947);
INSERT INTO public.ledger_clock VALUES (1, 1798731970761, 1798731970761, 0, -3416267618062442528);
INSERT INTO public.ledger_copy VALUES (1, '16645:874', 658786152565265296);
INSERT INTO public.ledger_settings VALUES ('netting.credit.currency', 'ZEQ', -2476230645981514295);
INSERT INTO public.ledger_settings VALUES ('netting.credit.places', '2', 2673017901445361074);
INSERT INTO public.ledger_settings VALUES ('issuance.genesis_ms', '0', 706436409229306248);
INSERT INTO public.ledger_settings VALUES ('issuance.width', '1', -1186042810366661855);
INSERT INTO public.ledger_timeline VALUES (1, 7725494329496188631, '00000001');
INSERT INTO public.ledger_writes VALUES ('a', 0, 22);
INSERT INTO public.lines VALUES ('platform:issuance', 'ZEQ', 1, 'issued_ZEQ_3499', -3499, -3499, 1798731970697, 8255272979018592019);
INSERT INTO public.lines VALUES ('wallet:treasury', 'ZEQ', 1, 'issued_ZEQ_3499', 3499, 3499, 1798731970697, 7411615701788846460);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 1, 'tx_in-1', -1000, -1000, 1798731970793, -6667742601142957668);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 1, 'tx_in-1', 1000, 1000, 1798731970793, -3276540711319202704);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 2, 'tx_in-2', -100, -1100, 1798731970803, -5325554273420010038);
INSERT INTO public.lines VALUES ('wallet:cy', 'EUR', 1, 'tx_in-2', 100, 100, 1798731970803, -572106067463480061);
INSERT INTO public.lines VALUES ('platform:fees', 'EUR', 1, 'net_sess:world-1:f3389968c13d9ed8-1_c0', 30, 30, 1798731970870, -9028574715945002276);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 2, 'net_sess:world-1:f3389968c13d9ed8-1_c0', -280, 720, 1798731970870, 8993349715369867792);
INSERT INTO public.lines VALUES ('wallet:bob', 'EUR', 1, 'net_sess:world-1:f3389968c13d9ed8-1_c0', 250, 250, 1798731970870, -1490522252792556977);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 3, 'tx_out-1', 60, -1040, 1798731970916, 6879610674820839481);
INSERT INTO public.lines VALUES ('wallet:cy', 'EUR', 2, 'tx_out-1', -60, 40, 1798731970916, -282651348624224476);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 3, 'mv_sess:shop:f3389968c13d9ed8-2_2', -7, 713, 1798731970947, -7194610690069269264);
INSERT INTO public.lines VALUES ('wallet:bob', 'EUR', 2, 'mv_sess:shop:f3389968c13d9ed8-2_2', 7, 257, 1798731970947, 8411716572250066221);
INSERT INTO public.movements VALUES ('world-1', 'order-1', '[{"account":"wallet:ann","currency":"EUR","minor":-250},{"account":"wallet:bob","currency":"EUR","minor":250}]', 'sess:world-1:f3389968c13d9ed8-1', 1, '31ee3263db2cf834dee9bd15afbfc824c1aed523321ca3ba6897c385b68e8cdf', NULL, 3205916410957330508, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-2', '[{"account":"platform:fees","currency":"EUR","minor":30},{"account":"wallet:ann","currency":"EUR","minor":-30}]', 'sess:world-1:f3389968c13d9ed8-1', 2, 'e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d', NULL, 239332602133776134, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-3', '[{"account":"wallet:ann","currency":"EUR","minor":1},{"account":"wallet:dee","currency":"EUR","minor":-1}]', NULL, NULL, NULL, 'insufficient_funds', 8728813418109815640, 1798731970854);
INSERT INTO public.movements VALUES ('shop', 'sale-1', '[{"account":"wallet:bob","currency":"EUR","minor":80},{"account":"wallet:cy","currency":"EUR","minor":-80}]', 'sess:shop:f3389968c13d9ed8-2', 1, 'bbf00be4d7dc3e6120b91aa76fab8be3691517571d24e0553a84bce717b8ae59', 'insufficient_funds', 8297711103752842436, 0);
INSERT INTO public.movements VALUES ('shop', 'sale-2', '[{"account":"wallet:ann","currency":"EUR","minor":-7},{"account":"wallet:bob","currency":"EUR","minor":7}]', 'sess:shop:f3389968c13d9ed8-2', 2, 'bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805', 'posted', -2252917580119028490, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-4', '[{"account":"wallet:ann","currency":"EUR","minor":-40},{"account":"wallet:cy","currency":"EUR","minor":40}]', 'sess:world-1:f3389968c13d9ed8-3', 1, '404330c1d7af5f8acbcb487e10a0958b437172e49d2bcf1120e50af5a68af3e4', NULL, 850058254869470830, 0);
INSERT INTO public.positions VALUES ('sess:world-1:f3389968c13d9ed8-3', 'wallet:ann', 'EUR', -40, 40, 0, 1360413134229748103);
INSERT INTO public.positions VALUES ('sess:world-1:f3389968c13d9ed8-3', 'wallet:cy', 'EUR', 40, 0, 0, -4254796026527874871);
INSERT INTO public.postings VALUES ('issued_ZEQ_3499', '[{"account":"platform:issuance","currency":"ZEQ","minor":-3499},{"account":"wallet:treasury","currency":"ZEQ","minor":3499}]', 0, 7353101173778092161, 1798731970697);
INSERT INTO public.postings VALUES ('tx_in-1', '[{"account":"external:bank","currency":"EUR","minor":-1000},{"account":"wallet:ann","currency":"EUR","minor":1000}]', 0, -2968713394392667307, 1798731970793);
INSERT INTO public.postings VALUES ('tx_in-2', '[{"account":"external:bank","currency":"EUR","minor":-100},{"account":"wallet:cy","currency":"EUR","minor":100}]', 0, 2557284066623422132, 1798731970803);
INSERT INTO public.postings VALUES ('tx_too-much', '[{"account":"wallet:ann","currency":"EUR","minor":5},{"account":"wallet:bob","currency":"EUR","minor":-5}]', 1, 6195475735901662471, 1798731970816);
INSERT INTO public.postings VALUES ('net_sess:world-1:f3389968c13d9ed8-1_c0', '[{"account":"wallet:ann","currency":"EUR","minor":-280},{"account":"platform:fees","currency":"EUR","minor":30},{"account":"wallet:bob","currency":"EUR","minor":250}]', 0, -1571281041018543755, 1798731970870);
INSERT INTO public.postings VALUES ('tx_out-1', '[{"account":"external:bank","currency":"EUR","minor":60},{"account":"wallet:cy","currency":"EUR","minor":-60}]', 0, 1236049797029115608, 1798731970916);
INSERT INTO public.postings VALUES ('mv_sess:shop:f3389968c13d9ed8-2_2', '[{"account":"wallet:ann","currency":"EUR","minor":-7},{"account":"wallet:bob","currency":"EUR","minor":7}]', 0, 3641293412884912435, 1798731970947);
INSERT INTO public.results VALUES (1, 'sess:world-1:f3389968c13d9ed8-1', 2636479240703891818);
INSERT INTO public.results VALUES (2, 'sess:shop:f3389968c13d9ed8-2', 1750425593836284926);
INSERT INTO public.sealed VALUES (1, 1362679189653136, -2838347805428614726);
INSERT INTO public.sessions VALUES ('sess:world-1:f3389968c13d9ed8-1', 'world-1', 'a', 'settled', NULL, 16, 1798731970880, 2, 'e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d', '{"mode":"netted","postings":1,"rejected":[],"journal_head":"e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d","netted":2}', 1, -5748263030837755286);
INSERT INTO public.sessions VALUES ('sess:shop:f3389968c13d9ed8-2', 'shop', 'a', 'settled', NULL, 16, 1798731970956, 2, 'bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805', '{"mode":"replayed","postings":1,"rejected":[{"key":"sale-1","reason":"insufficient_funds"}],"journal_head":"bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805","netted":1}', 1, 2961152574389577623);
INSERT INTO public.sessions VALUES ('sess:world-1:f3389968c13d9ed8-3', 'world-1', 'a', 'open', NULL, NULL, 1798731970972, 1, '404330c1d7af5f8acbcb487e10a0958b437172e49d2bcf1120e50af5a68af3e4', NULL, 1, -4710866574387398554);
INSERT INTO public.settled VALUES (1, 2);
INSERT INTO public.swept VALUES (1, 0);
ALTER TABLE ONLY "issuance a"._sqlx_migrations
    ADD CONSTRAINT _sqlx_migrations_pkey PRIMARY KEY (version);
ALTER TABLE ONLY "issuance a".ahead
    ADD CONSTRAINT ahead_pkey PRIMARY KEY (one);
ALTER TABLE ONLY "issuance a".asked
    ADD CONSTRAINT asked_pkey PRIMARY KEY (one);
ALTER TABLE ONLY "issuance a".calendar
    ADD CONSTRAINT calendar_pkey PRIMARY KEY (one);
ALTER TABLE ONLY "issuance a".had_peers
    ADD CONSTRAINT had_peers_pkey PRIMARY KEY (one);
ALTER TABLE ONLY "issuance a".heads
    ADD CONSTRAINT heads_pkey PRIMARY KEY (origin);
ALTER TABLE ONLY "issuance a".opened
    ADD CONSTRAINT opened_pkey PRIMARY KEY (one);
ALTER TABLE ONLY "issuance a".present
    ADD CONSTRAINT present_pkey PRIMARY KEY (one);
ALTER TABLE ONLY "issuance a".promised
    ADD CONSTRAINT promised_pkey PRIMARY KEY (one);
ALTER TABLE ONLY "issuance a".sealed
    ADD CONSTRAINT sealed_pkey PRIMARY KEY (one);
ALTER TABLE ONLY "issuance a".spine
    ADD CONSTRAINT spine_pkey PRIMARY KEY (origin, seq);
ALTER TABLE ONLY public._sqlx_migrations
    ADD CONSTRAINT _sqlx_migrations_pkey PRIMARY KEY (version);
ALTER TABLE ONLY public.accounts
    ADD CONSTRAINT accounts_pkey PRIMARY KEY (account, currency);
ALTER TABLE ONLY public.archived
    ADD CONSTRAINT archived_pkey PRIMARY KEY (one);
ALTER TABLE ONLY public.ledger_clock
    ADD CONSTRAINT ledger_clock_pkey PRIMARY KEY (one);
ALTER TABLE ONLY public.ledger_copy
    ADD CONSTRAINT ledger_copy_pkey PRIMARY KEY (one);
ALTER TABLE ONLY public.ledger_currencies
    ADD CONSTRAINT ledger_currencies_pkey PRIMARY KEY (currency);
ALTER TABLE ONLY public.ledger_forks
    ADD CONSTRAINT ledger_forks_pkey PRIMARY KEY (after_number);
ALTER TABLE ONLY public.ledger_gaps
    ADD CONSTRAINT ledger_gaps_pkey PRIMARY KEY (from_ms);
ALTER TABLE ONLY public.ledger_late_forks
    ADD CONSTRAINT ledger_late_forks_pkey PRIMARY KEY (after_number);
ALTER TABLE ONLY public.ledger_settings
    ADD CONSTRAINT ledger_settings_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.ledger_timeline
    ADD CONSTRAINT ledger_timeline_pkey PRIMARY KEY (one);
ALTER TABLE ONLY public.ledger_writes
    ADD CONSTRAINT ledger_writes_pkey PRIMARY KEY (node, slot);
ALTER TABLE ONLY public.lines
    ADD CONSTRAINT lines_pkey PRIMARY KEY (account, currency, number);
ALTER TABLE ONLY public.movements
    ADD CONSTRAINT movements_pkey PRIMARY KEY (scope, key);
ALTER TABLE ONLY public.positions
    ADD CONSTRAINT positions_pkey PRIMARY KEY (session, account, currency);
ALTER TABLE ONLY public.postings
    ADD CONSTRAINT postings_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.results
    ADD CONSTRAINT results_pkey PRIMARY KEY (number);
ALTER TABLE ONLY public.results
    ADD CONSTRAINT results_session_key UNIQUE (session);
ALTER TABLE ONLY public.sealed
    ADD CONSTRAINT sealed_pkey PRIMARY KEY (one);
ALTER TABLE ONLY public.sessions
    ADD CONSTRAINT sessions_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.settled
    ADD CONSTRAINT settled_pkey PRIMARY KEY (one);
ALTER TABLE ONLY public.swept
    ADD CONSTRAINT swept_pkey PRIMARY KEY (one);
CREATE INDEX lines_posting ON public.lines USING btree (posting);
CREATE UNIQUE INDEX movements_entry ON public.movements USING btree (session, seq);
CREATE INDEX movements_refused ON public.movements USING btree (at_ms) WHERE (session IS NULL);
CREATE INDEX positions_account ON public.positions USING btree (account);
CREATE INDEX postings_alone ON public.postings USING btree (at_ms) WHERE (substr(id, 1, 4) <> ALL (ARRAY['net_'::text, 'mv_s'::text]));
CREATE INDEX postings_untimed ON public.postings USING btree (id) WHERE (at_ms = 0);
CREATE UNIQUE INDEX sessions_open ON public.sessions USING btree (scope) WHERE (phase = 'open'::text);
CREATE INDEX sessions_settled ON public.sessions USING btree (stamp_ms) WHERE (phase = 'settled'::text);
CREATE INDEX sessions_turn ON public.sessions USING btree (turn) WHERE (phase <> 'settled'::text);
CREATE TRIGGER older_node_inserts BEFORE INSERT ON public.accounts FOR EACH ROW WHEN (((new.seal = 0) AND ((new.minor <> 0) OR (new.reserved <> 0)))) EXECUTE FUNCTION public.refuse_older_node();
CREATE TRIGGER older_node_inserts BEFORE INSERT ON public.movements FOR EACH ROW WHEN ((new.seal = 0)) EXECUTE FUNCTION public.refuse_older_node();
CREATE TRIGGER older_node_inserts BEFORE INSERT ON public.postings FOR EACH ROW WHEN ((new.seal = 0)) EXECUTE FUNCTION public.refuse_older_node();
CREATE TRIGGER older_node_inserts BEFORE INSERT ON public.sessions FOR EACH ROW WHEN ((new.seal = 0)) EXECUTE FUNCTION public.refuse_older_node();
CREATE TRIGGER older_node_updates BEFORE UPDATE ON public.movements FOR EACH ROW WHEN (((new.seal = old.seal) AND (current_setting('application_name'::text) = 'firedrill'::text) AND (new.outcome IS DISTINCT FROM old.outcome))) EXECUTE FUNCTION public.refuse_older_node();
CREATE TRIGGER older_node_updates BEFORE UPDATE ON public.sessions FOR EACH ROW WHEN (((new.seal = old.seal) AND (current_setting('application_name'::text) = 'firedrill'::text) AND ((((new.phase IS DISTINCT FROM old.phase) OR (new.chunk_width IS DISTINCT FROM old.chunk_width)) OR (new.stamp_ms IS DISTINCT FROM old.stamp_ms)) OR (new.taken IS DISTINCT FROM old.taken)))) EXECUTE FUNCTION public.refuse_older_node();
