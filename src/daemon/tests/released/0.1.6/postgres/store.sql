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
CREATE TABLE public.ledger_acceptances (
    number bigint NOT NULL,
    id bigint NOT NULL,
    parent bigint NOT NULL,
    "position" bigint NOT NULL,
    node text NOT NULL,
    node_acceptance bigint NOT NULL,
    node_position bigint NOT NULL
);
CREATE TABLE public.ledger_activation (
    one bigint NOT NULL,
    database text NOT NULL,
    system_id bigint,
    timeline text,
    CONSTRAINT ledger_activation_one_check CHECK ((one = 1))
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
CREATE TABLE public.ledger_losses (
    acceptance bigint NOT NULL,
    node text NOT NULL COLLATE pg_catalog."C",
    report text NOT NULL COLLATE pg_catalog."C"
);
CREATE TABLE public.ledger_members (
    node text NOT NULL COLLATE pg_catalog."C"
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
CREATE TABLE public.takeover_evictions (
    node text NOT NULL COLLATE pg_catalog."C"
);
CREATE TABLE public.takeover_list (
    one bigint NOT NULL,
    version bigint NOT NULL,
    nodes text NOT NULL,
    CONSTRAINT takeover_list_one_check CHECK ((one = 1)),
    CONSTRAINT takeover_list_version_check CHECK ((version > 0))
);
CREATE TABLE public.takeover_nodes (
    node text NOT NULL COLLATE pg_catalog."C",
    at_ms bigint NOT NULL,
    boot bigint NOT NULL,
    has_left bigint NOT NULL,
    rejoins bigint NOT NULL,
    CONSTRAINT takeover_nodes_rejoins_check CHECK ((rejoins >= 0))
);
CREATE TABLE public.takeover_opt_outs (
    node text NOT NULL COLLATE pg_catalog."C"
);
CREATE TABLE public.takeover_reports (
    node text NOT NULL COLLATE pg_catalog."C",
    boot bigint NOT NULL,
    revision bigint NOT NULL,
    answers_probes bigint NOT NULL,
    contacts text NOT NULL,
    CONSTRAINT takeover_reports_revision_check CHECK ((revision >= 0))
);
INSERT INTO "issuance a"._sqlx_migrations VALUES (1, 'rows', '2027-01-10 07:26:27.515965+00', true, '\xea2fd6d7d49353031f11e0d204bb12fe8f982d9908d8ebe3e49db47c7e8e8d562ca3a63ff86f9890f6917fbdfd70b1b5', 204023992);
INSERT INTO "issuance a"._sqlx_migrations VALUES (2, 'seals', '2027-01-10 07:26:27.73204+00', true, '\xca162ce07f97315c7ecf57acae1190e2188cb8dfd1550f108b22f13c405f7f1133e3aba30483436737bdc51bb113200c', 27852147);
INSERT INTO "issuance a".calendar VALUES (1, 0, 1);
INSERT INTO "issuance a".opened VALUES (1, 3);
INSERT INTO "issuance a".present VALUES (1, 'd54d8584-4a0e-4fe1-9f47-5cfbb3bc15ad', 1587598485, 1765006029508107, NULL);
INSERT INTO "issuance a".sealed VALUES (1, 1686116845147074, 8831510590506932343);
INSERT INTO "issuance a".spine VALUES ('a.1765005990943', 1, 0, 2271562711, 2271562710, 1, '0.999999999999', '0.999999999999', '0.360371', 1, 0, 'a', -2529486215031247954);
INSERT INTO "issuance a".spine VALUES ('a.1765005990943', 2, 0, 2271562712, 2271562711, 1, '0.999999999999', '0.999999999999', '0.005158', 1, 0, 'a', -6600612216183741489);
INSERT INTO "issuance a".spine VALUES ('a.1765005990943', 3, 0, 2271562713, 2271562712, 1, '0.999999999999', '0.999999999999', '0.002583', 1, 0, 'a', 1627165752743003600);
INSERT INTO "issuance a".spine VALUES ('a.1765005995382', 1, 0, 2271562717, 2271562713, 4, '0.999999999999', '3.999999999996', '0.063068', 1, 0, 'a', -4514352207870160882);
INSERT INTO "issuance a".spine VALUES ('a.1765005995382', 2, 0, 2271562718, 2271562717, 1, '0.999999999999', '0.999999999999', '0.005152', 1, 0, 'a', 5800024645979235332);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 1, 0, 2271562721, 2271562718, 3, '0.999999999999', '2.999999999997', '0.063064', 1, 0, 'a', -1646523460163919769);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 2, 0, 2271562722, 2271562721, 1, '0.999999999999', '0.999999999999', '0.020592', 1, 0, 'a', -7199512546731847205);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 3, 0, 2271562723, 2271562722, 1, '0.999999999999', '0.999999999999', '0.002573', 1, 0, 'a', 6381435038542517559);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 4, 0, 2271562724, 2271562723, 1, '0.999999999999', '0.999999999999', '0.00772', 1, 0, 'a', -4159900595027384706);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 5, 0, 2271562725, 2271562724, 1, '0.999999999999', '0.999999999999', '0.002571', 1, 0, 'a', -6086204191103969285);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 6, 0, 2271562726, 2271562725, 1, '0.999999999999', '0.999999999999', '0.009005', 1, 0, 'a', 3432344625400714449);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 7, 0, 2271562727, 2271562726, 1, '0.999999999999', '0.999999999999', '0.00643', 1, 0, 'a', -3337151697877095872);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 8, 0, 2271562728, 2271562727, 1, '0.999999999999', '0.999999999999', '0.002568', 1, 0, 'a', -2427768228394854813);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 9, 0, 2271562729, 2271562728, 1, '0.999999999999', '0.999999999999', '0.011576', 1, 0, 'a', -3478579439852895151);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 10, 0, 2271562730, 2271562729, 1, '0.999999999999', '0.999999999999', '0.036028', 1, 0, 'a', 4271306494491353477);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 11, 0, 2271562731, 2271562730, 1, '0.999999999999', '0.999999999999', '0.003852', 1, 0, 'a', -5394962382658405424);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 12, 0, 2271562732, 2271562731, 1, '0.999999999999', '0.999999999999', '0.016721', 1, 0, 'a', 9020339823304406232);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 13, 0, 2271562733, 2271562732, 1, '0.999999999999', '0.999999999999', '0.012859', 1, 0, 'a', -3033140061546095323);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 14, 0, 2271562734, 2271562733, 1, '0.999999999999', '0.999999999999', '0.008997', 1, 0, 'a', 8996869549521396201);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 15, 0, 2271562735, 2271562734, 1, '0.999999999999', '0.999999999999', '0.005135', 1, 0, 'a', 6829788728093304222);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 16, 0, 2271562736, 2271562735, 1, '0.999999999999', '0.999999999999', '0.00256', 1, 0, 'a', -909503486117492115);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 17, 0, 2271562737, 2271562736, 1, '0.999999999999', '0.999999999999', '0.003846', 1, 0, 'a', 1104154960327074040);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 18, 0, 2271562738, 2271562737, 1, '0.999999999999', '0.999999999999', '0.01028', 1, 0, 'a', -1080528942147590867);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 19, 0, 2271562739, 2271562738, 1, '0.999999999999', '0.999999999999', '0.003844', 1, 0, 'a', -770704290481199203);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 20, 0, 2271562740, 2271562739, 1, '0.999999999999', '0.999999999999', '0.003843', 1, 0, 'a', -4702837532538673227);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 21, 0, 2271562741, 2271562740, 1, '0.999999999999', '0.999999999999', '0.011564', 1, 0, 'a', 2932181528034861862);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 22, 0, 2271562742, 2271562741, 1, '0.999999999999', '0.999999999999', '0.010276', 1, 0, 'a', -2803772384458378066);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 23, 0, 2271562743, 2271562742, 1, '0.999999999999', '0.999999999999', '0.010275', 1, 0, 'a', -5822851633732648883);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 24, 0, 2271562744, 2271562743, 1, '0.999999999999', '0.999999999999', '0.0077', 1, 0, 'a', 2856410803317178827);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 25, 0, 2271562745, 2271562744, 1, '0.999999999999', '0.999999999999', '0.008986', 1, 0, 'a', 6809041297641095055);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 26, 0, 2271562746, 2271562745, 1, '0.999999999999', '0.999999999999', '0.01542', 1, 0, 'a', 7082365705391182456);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 27, 0, 2271562747, 2271562746, 1, '0.999999999999', '0.999999999999', '0.014132', 1, 0, 'a', -7848171673311793076);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 28, 0, 2271562748, 2271562747, 1, '0.999999999999', '0.999999999999', '0.007696', 1, 0, 'a', -7883667049807577017);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 29, 0, 2271562749, 2271562748, 1, '0.999999999999', '0.999999999999', '0.003834', 1, 0, 'a', 4366956738058843144);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 30, 0, 2271562750, 2271562749, 1, '0.999999999999', '0.999999999999', '0.008981', 1, 0, 'a', 4860414635809197484);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 31, 0, 2271562751, 2271562750, 1, '0.999999999999', '0.999999999999', '0.003832', 1, 0, 'a', -1635884665205583289);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 32, 0, 2271562752, 2271562751, 1, '0.999999999999', '0.999999999999', '0.002544', 1, 0, 'a', 1685456534996620792);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 33, 0, 2271562753, 2271562752, 1, '0.999999999999', '0.999999999999', '0.002543', 1, 0, 'a', 54746592509384115);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 34, 0, 2271562754, 2271562753, 1, '0.999999999999', '0.999999999999', '0.003829', 1, 0, 'a', 5744605681637448725);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 35, 0, 2271562755, 2271562754, 1, '0.999999999999', '0.999999999999', '0.003828', 1, 0, 'a', 1498734391070449652);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 36, 0, 2271562756, 2271562755, 1, '0.999999999999', '0.999999999999', '0.003827', 1, 0, 'a', -2586651024142696021);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 37, 0, 2271562757, 2271562756, 1, '0.999999999999', '0.999999999999', '0.002539', 1, 0, 'a', 2121967325578797224);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 38, 0, 2271562758, 2271562757, 1, '0.999999999999', '0.999999999999', '0.006399', 1, 0, 'a', 6742639926191700197);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 39, 0, 2271562759, 2271562758, 1, '0.999999999999', '0.999999999999', '0.00125', 1, 0, 'a', -5876828664200936296);
INSERT INTO "issuance a".spine VALUES ('a.1765005998487', 40, 0, 2271562760, 2271562759, 1, '0.999999999999', '0.999999999999', '0.002536', 1, 0, 'a', 475426607189391295);
INSERT INTO public._sqlx_migrations VALUES (1, 'netting', '2027-01-10 07:26:28.604696+00', true, '\x2fff631c33472441d6384dfc474c20327a0c48304bc58c18da5b5801a89caa5046217cbdd9b6115bbdcb2c87c154ec0a', 122324394);
INSERT INTO public._sqlx_migrations VALUES (2, 'positions', '2027-01-10 07:26:28.604696+00', true, '\xb849823c3fe59ebcfb8008d20e6e928ec3d3af79331334390e4ea2945f1d72f7fec08896367e8947af38327ce68a22ae', 36369107);
INSERT INTO public._sqlx_migrations VALUES (3, 'seals', '2027-01-10 07:26:28.604696+00', true, '\x7a3396010327323bbe657e0e3058cd7fd0203852e65477613ae650c4d646bd235a9f8af4c94df529bdc5e08aba23d092', 89114923);
INSERT INTO public._sqlx_migrations VALUES (4, 'upkeep', '2027-01-10 07:26:28.604696+00', true, '\x1857950d9afc449779303330c1aea0e66d3a2329b7ca7235ff4aaecc53af5cfef4d1c9c00606ccb63b9430a8a0a07c80', 115912100);
INSERT INTO public._sqlx_migrations VALUES (5, 'verification', '2027-01-10 07:26:28.604696+00', true, '\x93f5a04f642eaacb6b5da5f66795b35f21cd3f315f61e6d6576b0b4bfd0798c20597a0f39e83f21f1692c90f5fbb4e34', 131058502);
INSERT INTO public._sqlx_migrations VALUES (6, 'takeover', '2027-01-10 07:26:28.604696+00', true, '\xfd8628dbec5993421e1acd1b4cc9c1e7dc5e4a5c0b7c63563f2dc960814f71870118eda675aba699d92485658e4e4984', 64177471);
INSERT INTO public._sqlx_migrations VALUES (7, 'takeover_opt_outs', '2027-01-10 07:26:28.604696+00', true, '\xb711d269486350e1cb439ccb7b51db4611313ad033daba39c37d8a8f41a93adfd87688c9c3a3b92b265a406ba53b307e', 56562903);
INSERT INTO public._sqlx_migrations VALUES (8, 'acceptances', '2027-01-10 07:26:28.604696+00', true, '\x4b0d9a2cf95bbd8cc819dd911ee0ff7f14b8f5c2c26d083ed34ab4750c865824dc2fe7c748fb215c51b32f4c096939d8', 33383148);
INSERT INTO public._sqlx_migrations VALUES (9, 'reachability', '2027-01-10 07:26:28.604696+00', true, '\x813fe096c553938b51a6a8183d41e66370f2b6c23993ba448df7fcf82eb96948bd2892782e78c7be32eb1fd9fdd3aa54', 77923516);
INSERT INTO public._sqlx_migrations VALUES (10, 'activation', '2027-01-10 07:26:28.604696+00', true, '\xa8c286f04627ae272b052af3d268bda95752a5b59e3a829780313a6d30d55d6ccc6c1d64c2ca053b4fa2ac1436d92dbe', 76010280);
INSERT INTO public.accounts VALUES ('platform:issuance', 'ZEQ', -3899, 0, -3170526892842872146, 1, 1799566028507);
INSERT INTO public.accounts VALUES ('wallet:treasury', 'ZEQ', 3899, 0, 4457993414734238177, 1, 1799566028507);
INSERT INTO public.accounts VALUES ('platform:fees', 'EUR', 30, 0, 7958731398469889992, 1, 1799566029008);
INSERT INTO public.accounts VALUES ('external:bank', 'EUR', -1040, 0, -7348605705077934230, 3, 1799566029354);
INSERT INTO public.accounts VALUES ('wallet:bob', 'EUR', 257, 0, -9162644291410309264, 2, 1799566029630);
INSERT INTO public.accounts VALUES ('wallet:cy', 'EUR', 40, 0, 7096805408745658508, 2, 1799566029354);
INSERT INTO public.accounts VALUES ('wallet:ann', 'EUR', 713, 40, -1496043019942558964, 3, 1799566029630);
INSERT INTO public.ledger_activation VALUES (1, '16389:746', 7729076649553968735, '00000001');
INSERT INTO public.ledger_clock VALUES (1, 1799566029125, 1799566029125, 0, 1170268863493597742);
INSERT INTO public.ledger_copy VALUES (1, '16389:746', 469419138495999708);
INSERT INTO public.ledger_members VALUES ('a');
INSERT INTO public.ledger_settings VALUES ('netting.credit.currency', 'ZEQ', -3780439574936226405);
INSERT INTO public.ledger_settings VALUES ('netting.credit.places', '2', 3200079567820106283);
INSERT INTO public.ledger_settings VALUES ('issuance.genesis_ms', '0', -6140343585650808810);
INSERT INTO public.ledger_settings VALUES ('issuance.width', '1', -2277527435240627064);
INSERT INTO public.ledger_timeline VALUES (1, 7729076649553968735, '00000001');
INSERT INTO public.ledger_writes VALUES ('a', 0, 22);
INSERT INTO public.lines VALUES ('platform:issuance', 'ZEQ', 1, 'issued_ZEQ_3899', -3899, -3899, 1799566028507, -5275698148995184599);
INSERT INTO public.lines VALUES ('wallet:treasury', 'ZEQ', 1, 'issued_ZEQ_3899', 3899, 3899, 1799566028507, 2042908636913916545);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 1, 'tx_in-1', -1000, -1000, 1799566028590, 563035825729847883);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 1, 'tx_in-1', 1000, 1000, 1799566028590, 8644635731161781455);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 2, 'tx_in-2', -100, -1100, 1799566028639, -5968600475006801050);
INSERT INTO public.lines VALUES ('wallet:cy', 'EUR', 1, 'tx_in-2', 100, 100, 1799566028639, 803153111931842500);
INSERT INTO public.lines VALUES ('platform:fees', 'EUR', 1, 'net_sess:world-1:f7f316c31dcb5ce6-1_c0', 30, 30, 1799566029008, 7310823175106505000);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 2, 'net_sess:world-1:f7f316c31dcb5ce6-1_c0', -280, 720, 1799566029008, 1010878638224135333);
INSERT INTO public.lines VALUES ('wallet:bob', 'EUR', 1, 'net_sess:world-1:f7f316c31dcb5ce6-1_c0', 250, 250, 1799566029008, -3754210107398149924);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 3, 'tx_out-1', 60, -1040, 1799566029354, 4782411111404553021);
INSERT INTO public.lines VALUES ('wallet:cy', 'EUR', 2, 'tx_out-1', -60, 40, 1799566029354, 7945165575862394281);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 3, 'mv_sess:shop:f7f316c31dcb5ce6-2_2', -7, 713, 1799566029630, -5559918378074757052);
INSERT INTO public.lines VALUES ('wallet:bob', 'EUR', 2, 'mv_sess:shop:f7f316c31dcb5ce6-2_2', 7, 257, 1799566029630, -5993059164020484078);
INSERT INTO public.movements VALUES ('world-1', 'order-1', '[{"account":"wallet:ann","currency":"EUR","minor":-250},{"account":"wallet:bob","currency":"EUR","minor":250}]', 'sess:world-1:f7f316c31dcb5ce6-1', 1, '31ee3263db2cf834dee9bd15afbfc824c1aed523321ca3ba6897c385b68e8cdf', NULL, -6223164946625096499, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-2', '[{"account":"platform:fees","currency":"EUR","minor":30},{"account":"wallet:ann","currency":"EUR","minor":-30}]', 'sess:world-1:f7f316c31dcb5ce6-1', 2, 'e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d', NULL, -7654275271668559034, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-3', '[{"account":"wallet:ann","currency":"EUR","minor":1},{"account":"wallet:dee","currency":"EUR","minor":-1}]', NULL, NULL, NULL, 'insufficient_funds', 9024113164647368581, 1799566028849);
INSERT INTO public.movements VALUES ('shop', 'sale-1', '[{"account":"wallet:bob","currency":"EUR","minor":80},{"account":"wallet:cy","currency":"EUR","minor":-80}]', 'sess:shop:f7f316c31dcb5ce6-2', 1, 'bbf00be4d7dc3e6120b91aa76fab8be3691517571d24e0553a84bce717b8ae59', 'insufficient_funds', -4834580826311816903, 0);
INSERT INTO public.movements VALUES ('shop', 'sale-2', '[{"account":"wallet:ann","currency":"EUR","minor":-7},{"account":"wallet:bob","currency":"EUR","minor":7}]', 'sess:shop:f7f316c31dcb5ce6-2', 2, 'bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805', 'posted', -33411494633985939, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-4', '[{"account":"wallet:ann","currency":"EUR","minor":-40},{"account":"wallet:cy","currency":"EUR","minor":40}]', 'sess:world-1:f7f316c31dcb5ce6-3', 1, '404330c1d7af5f8acbcb487e10a0958b437172e49d2bcf1120e50af5a68af3e4', NULL, -1282009289814019339, 0);
INSERT INTO public.positions VALUES ('sess:world-1:f7f316c31dcb5ce6-3', 'wallet:ann', 'EUR', -40, 40, 0, -8525660721159468074);
INSERT INTO public.positions VALUES ('sess:world-1:f7f316c31dcb5ce6-3', 'wallet:cy', 'EUR', 40, 0, 0, -362172279181658538);
INSERT INTO public.postings VALUES ('issued_ZEQ_3899', '[{"account":"platform:issuance","currency":"ZEQ","minor":-3899},{"account":"wallet:treasury","currency":"ZEQ","minor":3899}]', 0, 3752844614415154806, 1799566028507);
INSERT INTO public.postings VALUES ('tx_in-1', '[{"account":"external:bank","currency":"EUR","minor":-1000},{"account":"wallet:ann","currency":"EUR","minor":1000}]', 0, 3353007476119180479, 1799566028590);
INSERT INTO public.postings VALUES ('tx_in-2', '[{"account":"external:bank","currency":"EUR","minor":-100},{"account":"wallet:cy","currency":"EUR","minor":100}]', 0, -4561563516182135659, 1799566028639);
INSERT INTO public.postings VALUES ('tx_too-much', '[{"account":"wallet:ann","currency":"EUR","minor":5},{"account":"wallet:bob","currency":"EUR","minor":-5}]', 1, -3534846830475386927, 1799566028677);
INSERT INTO public.postings VALUES ('net_sess:world-1:f7f316c31dcb5ce6-1_c0', '[{"account":"wallet:ann","currency":"EUR","minor":-280},{"account":"platform:fees","currency":"EUR","minor":30},{"account":"wallet:bob","currency":"EUR","minor":250}]', 0, -1837757411716997198, 1799566029008);
INSERT INTO public.postings VALUES ('tx_out-1', '[{"account":"external:bank","currency":"EUR","minor":60},{"account":"wallet:cy","currency":"EUR","minor":-60}]', 0, 4714447839504356205, 1799566029354);
INSERT INTO public.postings VALUES ('mv_sess:shop:f7f316c31dcb5ce6-2_2', '[{"account":"wallet:ann","currency":"EUR","minor":-7},{"account":"wallet:bob","currency":"EUR","minor":7}]', 0, 7970584734130836737, 1799566029630);
INSERT INTO public.results VALUES (1, 'sess:world-1:f7f316c31dcb5ce6-1', -1573277450510785184);
INSERT INTO public.results VALUES (2, 'sess:shop:f7f316c31dcb5ce6-2', -5155409586169374443);
INSERT INTO public.sealed VALUES (1, 5273156917810915, -8724601295847396037);
INSERT INTO public.sessions VALUES ('sess:world-1:f7f316c31dcb5ce6-1', 'world-1', 'a', 'settled', NULL, 16, 1799566029101, 2, 'e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d', '{"mode":"netted","postings":1,"rejected":[],"journal_head":"e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d","netted":2}', 1, 8149460479708477782);
INSERT INTO public.sessions VALUES ('sess:shop:f7f316c31dcb5ce6-2', 'shop', 'a', 'settled', NULL, 16, 1799566029676, 2, 'bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805', '{"mode":"replayed","postings":1,"rejected":[{"key":"sale-1","reason":"insufficient_funds"}],"journal_head":"bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805","netted":1}', 1, 1969707259994336988);
INSERT INTO public.sessions VALUES ('sess:world-1:f7f316c31dcb5ce6-3', 'world-1', 'a', 'open', NULL, NULL, 1799566029778, 1, '404330c1d7af5f8acbcb487e10a0958b437172e49d2bcf1120e50af5a68af3e4', NULL, 1, 158210874484776865);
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
ALTER TABLE ONLY public.ledger_acceptances
    ADD CONSTRAINT ledger_acceptances_pkey PRIMARY KEY (number);
ALTER TABLE ONLY public.ledger_activation
    ADD CONSTRAINT ledger_activation_pkey PRIMARY KEY (one);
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
ALTER TABLE ONLY public.ledger_members
    ADD CONSTRAINT ledger_members_pkey PRIMARY KEY (node);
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
ALTER TABLE ONLY public.takeover_evictions
    ADD CONSTRAINT takeover_evictions_pkey PRIMARY KEY (node);
ALTER TABLE ONLY public.takeover_list
    ADD CONSTRAINT takeover_list_pkey PRIMARY KEY (one);
ALTER TABLE ONLY public.takeover_nodes
    ADD CONSTRAINT takeover_nodes_pkey PRIMARY KEY (node);
ALTER TABLE ONLY public.takeover_opt_outs
    ADD CONSTRAINT takeover_opt_outs_pkey PRIMARY KEY (node);
ALTER TABLE ONLY public.takeover_reports
    ADD CONSTRAINT takeover_reports_pkey PRIMARY KEY (node);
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
