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
INSERT INTO "issuance a"._sqlx_migrations VALUES (1, 'rows', '2027-01-04 19:09:27.776549+00', true, '\xea2fd6d7d49353031f11e0d204bb12fe8f982d9908d8ebe3e49db47c7e8e8d562ca3a63ff86f9890f6917fbdfd70b1b5', 126613544);
INSERT INTO "issuance a"._sqlx_migrations VALUES (2, 'seals', '2027-01-04 19:09:27.919987+00', true, '\xca162ce07f97315c7ecf57acae1190e2188cb8dfd1550f108b22f13c405f7f1133e3aba30483436737bdc51bb113200c', 38878271);
INSERT INTO "issuance a".calendar VALUES (1, 0, 1);
INSERT INTO "issuance a".opened VALUES (1, 3);
INSERT INTO "issuance a".present VALUES (1, 'fdc671be-f578-4f14-8e5c-9599f21faeaf', 1503972634, 1764529804198344, NULL);
INSERT INTO "issuance a".sealed VALUES (1, 1202262840995156, 3190137304812236451);
INSERT INTO "issuance a".spine VALUES ('a.1764529769280', 1, 0, 2270949814, 2270949813, 1, '0.999999999999', '0.999999999999', '0.068507', 1, 0, 'a', -4417039665896968830);
INSERT INTO "issuance a".spine VALUES ('a.1764529769280', 2, 0, 2270949815, 2270949814, 1, '0.999999999999', '0.999999999999', '0.000295', 1, 0, 'a', -6379363244541181054);
INSERT INTO "issuance a".spine VALUES ('a.1764529771505', 1, 0, 2270949816, 2270949815, 1, '0.999999999999', '0.999999999999', '0.929508', 1, 0, 'a', 6122428717894662105);
INSERT INTO "issuance a".spine VALUES ('a.1764529771505', 2, 0, 2270949817, 2270949816, 1, '0.999999999999', '0.999999999999', '0.005441', 1, 0, 'a', -2509145302606696409);
INSERT INTO "issuance a".spine VALUES ('a.1764529771505', 3, 0, 2270949818, 2270949817, 1, '0.999999999999', '0.999999999999', '0.004153', 1, 0, 'a', -8126226977903075193);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 1, 0, 2270949820, 2270949818, 2, '0.999999999999', '1.999999999998', '0.315605', 1, 0, 'a', -4981966398645066838);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 2, 0, 2270949821, 2270949820, 1, '0.999999999999', '0.999999999999', '0.00415', 1, 0, 'a', -8946490813068183829);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 3, 0, 2270949822, 2270949821, 1, '0.999999999999', '0.999999999999', '0.013158', 1, 0, 'a', 7347722774936357742);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 4, 0, 2270949823, 2270949822, 1, '0.999999999999', '0.999999999999', '0.008009', 1, 0, 'a', -5856704648600170268);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 5, 0, 2270949824, 2270949823, 1, '0.999999999999', '0.999999999999', '0.001573', 1, 0, 'a', 547835276952305846);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 6, 0, 2270949825, 2270949824, 1, '0.999999999999', '0.999999999999', '0.015729', 1, 0, 'a', 1186331754943861913);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 7, 0, 2270949826, 2270949825, 1, '0.999999999999', '0.999999999999', '0.019589', 1, 0, 'a', -5334281093938629550);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 8, 0, 2270949827, 2270949826, 1, '0.999999999999', '0.999999999999', '0.006718', 1, 0, 'a', 3823730991261019702);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 9, 0, 2270949828, 2270949827, 1, '0.999999999999', '0.999999999999', '0.008004', 1, 0, 'a', 2771988422895674102);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 10, 0, 2270949829, 2270949828, 1, '0.999999999999', '0.999999999999', '0.000281', 1, 0, 'a', -7645491813690124139);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 11, 0, 2270949830, 2270949829, 1, '0.999999999999', '0.999999999999', '0.011863', 1, 0, 'a', -7187719810399181509);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 12, 0, 2270949831, 2270949830, 1, '0.999999999999', '0.999999999999', '0.005427', 1, 0, 'a', 7071999898359357658);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 13, 0, 2270949832, 2270949831, 1, '0.999999999999', '0.999999999999', '0.001565', 1, 0, 'a', 8533890795359518598);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 14, 0, 2270949833, 2270949832, 1, '0.999999999999', '0.999999999999', '0.000277', 1, 0, 'a', -8417017608155526972);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 15, 0, 2270949834, 2270949833, 1, '0.999999999999', '0.999999999999', '0.001563', 1, 0, 'a', -7175711930198261300);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 16, 0, 2270949835, 2270949834, 1, '0.999999999999', '0.999999999999', '0.002849', 1, 0, 'a', -7918679530626087364);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 17, 0, 2270949836, 2270949835, 1, '0.999999999999', '0.999999999999', '0.000274', 1, 0, 'a', -1028659101487552971);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 18, 0, 2270949837, 2270949836, 1, '0.999999999999', '0.999999999999', '0.00156', 1, 0, 'a', -4401807404361664078);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 19, 0, 2270949838, 2270949837, 1, '0.999999999999', '0.999999999999', '0.004133', 1, 0, 'a', 5093766579893221618);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 20, 0, 2270949839, 2270949838, 1, '0.999999999999', '0.999999999999', '0.002845', 1, 0, 'a', -5279732000407552570);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 21, 0, 2270949840, 2270949839, 1, '0.999999999999', '0.999999999999', '0.022149', 1, 0, 'a', -6313051867829474448);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 22, 0, 2270949841, 2270949840, 1, '0.999999999999', '0.999999999999', '0.005417', 1, 0, 'a', -3090723964317256885);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 23, 0, 2270949842, 2270949841, 1, '0.999999999999', '0.999999999999', '0.005416', 1, 0, 'a', -120050907575008147);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 24, 0, 2270949843, 2270949842, 1, '0.999999999999', '0.999999999999', '0.033729', 1, 0, 'a', 3044177980194350467);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 25, 0, 2270949844, 2270949843, 1, '0.999999999999', '0.999999999999', '0.001553', 1, 0, 'a', 5399948759148858568);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 26, 0, 2270949845, 2270949844, 1, '0.999999999999', '0.999999999999', '0.001552', 1, 0, 'a', 8467550165558081530);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 27, 0, 2270949846, 2270949845, 1, '0.999999999999', '0.999999999999', '0.002838', 1, 0, 'a', -7468747438287738941);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 28, 0, 2270949847, 2270949846, 1, '0.999999999999', '0.999999999999', '0.005411', 1, 0, 'a', 5031495473078971663);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 29, 0, 2270949848, 2270949847, 1, '0.999999999999', '0.999999999999', '0.010558', 1, 0, 'a', -2356554592909430836);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 30, 0, 2270949849, 2270949848, 1, '0.999999999999', '0.999999999999', '0.002835', 1, 0, 'a', 1487571364728612376);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 31, 0, 2270949850, 2270949849, 1, '0.999999999999', '0.999999999999', '0.001547', 1, 0, 'a', -2501000199628132986);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 32, 0, 2270949851, 2270949850, 1, '0.999999999999', '0.999999999999', '0.000259', 1, 0, 'a', -5357062384791705014);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 33, 0, 2270949852, 2270949851, 1, '0.999999999999', '0.999999999999', '0.001545', 1, 0, 'a', -4963242474106537920);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 34, 0, 2270949853, 2270949852, 1, '0.999999999999', '0.999999999999', '0.005405', 1, 0, 'a', 7827307066515406667);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 35, 0, 2270949854, 2270949853, 1, '0.999999999999', '0.999999999999', '0.001543', 1, 0, 'a', -6735962949690641283);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 36, 0, 2270949855, 2270949854, 1, '0.999999999999', '0.999999999999', '0.016986', 1, 0, 'a', 4580713156900003412);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 37, 0, 2270949856, 2270949855, 1, '0.999999999999', '0.999999999999', '0.006689', 1, 0, 'a', -8717246447166474);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 38, 0, 2270949857, 2270949856, 1, '0.999999999999', '0.999999999999', '0.049159', 1, 0, 'a', -5759600490859826904);
INSERT INTO "issuance a".spine VALUES ('a.1764529774122', 39, 0, 2270949858, 2270949857, 1, '0.999999999999', '0.999999999999', '0.002826', 1, 0, 'a', -2460079486747049237);
INSERT INTO public._sqlx_migrations VALUES (1, 'netting', '2027-01-04 19:09:28.39923+00', true, '\x2fff631c33472441d6384dfc474c20327a0c48304bc58c18da5b5801a89caa5046217cbdd9b6115bbdcb2c87c154ec0a', 88596133);
INSERT INTO public._sqlx_migrations VALUES (2, 'positions', '2027-01-04 19:09:28.39923+00', true, '\xb849823c3fe59ebcfb8008d20e6e928ec3d3af79331334390e4ea2945f1d72f7fec08896367e8947af38327ce68a22ae', 28901999);
INSERT INTO public._sqlx_migrations VALUES (3, 'seals', '2027-01-04 19:09:28.39923+00', true, '\x7a3396010327323bbe657e0e3058cd7fd0203852e65477613ae650c4d646bd235a9f8af4c94df529bdc5e08aba23d092', 82786809);
INSERT INTO public._sqlx_migrations VALUES (4, 'upkeep', '2027-01-04 19:09:28.39923+00', true, '\x1857950d9afc449779303330c1aea0e66d3a2329b7ca7235ff4aaecc53af5cfef4d1c9c00606ccb63b9430a8a0a07c80', 53492287);
INSERT INTO public._sqlx_migrations VALUES (5, 'verification', '2027-01-04 19:09:28.39923+00', true, '\x93f5a04f642eaacb6b5da5f66795b35f21cd3f315f61e6d6576b0b4bfd0798c20597a0f39e83f21f1692c90f5fbb4e34', 60676033);
INSERT INTO public._sqlx_migrations VALUES (6, 'takeover', '2027-01-04 19:09:28.39923+00', true, '\xfd8628dbec5993421e1acd1b4cc9c1e7dc5e4a5c0b7c63563f2dc960814f71870118eda675aba699d92485658e4e4984', 39752457);
INSERT INTO public._sqlx_migrations VALUES (7, 'takeover_opt_outs', '2027-01-04 19:09:28.39923+00', true, '\xb711d269486350e1cb439ccb7b51db4611313ad033daba39c37d8a8f41a93adfd87688c9c3a3b92b265a406ba53b307e', 148554011);
INSERT INTO public._sqlx_migrations VALUES (8, 'acceptances', '2027-01-04 19:09:28.39923+00', true, '\x4b0d9a2cf95bbd8cc819dd911ee0ff7f14b8f5c2c26d083ed34ab4750c865824dc2fe7c748fb215c51b32f4c096939d8', 21514381);
INSERT INTO public._sqlx_migrations VALUES (9, 'reachability', '2027-01-04 19:09:28.39923+00', true, '\x813fe096c553938b51a6a8183d41e66370f2b6c23993ba448df7fcf82eb96948bd2892782e78c7be32eb1fd9fdd3aa54', 27623225);
INSERT INTO public.accounts VALUES ('platform:issuance', 'ZEQ', -3499, 0, -5022566779913872347, 1, 1799089804163);
INSERT INTO public.accounts VALUES ('wallet:treasury', 'ZEQ', 3499, 0, -1851007212595812521, 1, 1799089804163);
INSERT INTO public.accounts VALUES ('platform:fees', 'EUR', 30, 0, -2936508277964640292, 1, 1799089804530);
INSERT INTO public.accounts VALUES ('external:bank', 'EUR', -1040, 0, 8469523587928981828, 3, 1799089804683);
INSERT INTO public.accounts VALUES ('wallet:bob', 'EUR', 257, 0, -379399011255090760, 2, 1799089804770);
INSERT INTO public.accounts VALUES ('wallet:cy', 'EUR', 40, 0, 6916528628124106523, 2, 1799089804683);
INSERT INTO public.accounts VALUES ('wallet:ann', 'EUR', 713, 40, 7482809292886465613, 3, 1799089804770);
INSERT INTO public.ledger_clock VALUES (1, 1799089804292, 1799089804292, 0, 515583543626812493);
INSERT INTO public.ledger_copy VALUES (1, '16691:894', -5918721985336411196);
INSERT INTO public.ledger_settings VALUES ('netting.credit.currency', 'ZEQ', -3616683274858204012);
INSERT INTO public.ledger_settings VALUES ('netting.credit.places', '2', -7109176326567493188);
INSERT INTO public.ledger_settings VALUES ('issuance.genesis_ms', '0', 8468969013386626204);
INSERT INTO public.ledger_settings VALUES ('issuance.width', '1', 6062603325055602129);
INSERT INTO public.ledger_timeline VALUES (1, 7727031125772824698, '00000001');
INSERT INTO public.ledger_writes VALUES ('a', 0, 22);
INSERT INTO public.lines VALUES ('platform:issuance', 'ZEQ', 1, 'issued_ZEQ_3499', -3499, -3499, 1799089804163, -6822385023919178965);
INSERT INTO public.lines VALUES ('wallet:treasury', 'ZEQ', 1, 'issued_ZEQ_3499', 3499, 3499, 1799089804163, 3999283807324458027);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 1, 'tx_in-1', -1000, -1000, 1799089804200, -7984513031540072835);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 1, 'tx_in-1', 1000, 1000, 1799089804200, 5668356462456168520);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 2, 'tx_in-2', -100, -1100, 1799089804233, 9144333465514813494);
INSERT INTO public.lines VALUES ('wallet:cy', 'EUR', 1, 'tx_in-2', 100, 100, 1799089804233, 511853535868184918);
INSERT INTO public.lines VALUES ('platform:fees', 'EUR', 1, 'net_sess:world-1:5c78425ff9ead596-1_c0', 30, 30, 1799089804530, -1747318448656593360);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 2, 'net_sess:world-1:5c78425ff9ead596-1_c0', -280, 720, 1799089804530, 4208295291180268789);
INSERT INTO public.lines VALUES ('wallet:bob', 'EUR', 1, 'net_sess:world-1:5c78425ff9ead596-1_c0', 250, 250, 1799089804530, 4541355680212064453);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 3, 'tx_out-1', 60, -1040, 1799089804683, 943463921124472188);
INSERT INTO public.lines VALUES ('wallet:cy', 'EUR', 2, 'tx_out-1', -60, 40, 1799089804683, -1613006865305882609);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 3, 'mv_sess:shop:5c78425ff9ead596-2_2', -7, 713, 1799089804770, 1063442559693633886);
INSERT INTO public.lines VALUES ('wallet:bob', 'EUR', 2, 'mv_sess:shop:5c78425ff9ead596-2_2', 7, 257, 1799089804770, 7830358091117152958);
INSERT INTO public.movements VALUES ('world-1', 'order-1', '[{"account":"wallet:ann","currency":"EUR","minor":-250},{"account":"wallet:bob","currency":"EUR","minor":250}]', 'sess:world-1:5c78425ff9ead596-1', 1, '31ee3263db2cf834dee9bd15afbfc824c1aed523321ca3ba6897c385b68e8cdf', NULL, 8986069314067703976, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-2', '[{"account":"platform:fees","currency":"EUR","minor":30},{"account":"wallet:ann","currency":"EUR","minor":-30}]', 'sess:world-1:5c78425ff9ead596-1', 2, 'e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d', NULL, 8864922094654069622, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-3', '[{"account":"wallet:ann","currency":"EUR","minor":1},{"account":"wallet:dee","currency":"EUR","minor":-1}]', NULL, NULL, NULL, 'insufficient_funds', -6420431653735563766, 1799089804462);
INSERT INTO public.movements VALUES ('shop', 'sale-1', '[{"account":"wallet:bob","currency":"EUR","minor":80},{"account":"wallet:cy","currency":"EUR","minor":-80}]', 'sess:shop:5c78425ff9ead596-2', 1, 'bbf00be4d7dc3e6120b91aa76fab8be3691517571d24e0553a84bce717b8ae59', 'insufficient_funds', -3923365451662578039, 0);
INSERT INTO public.movements VALUES ('shop', 'sale-2', '[{"account":"wallet:ann","currency":"EUR","minor":-7},{"account":"wallet:bob","currency":"EUR","minor":7}]', 'sess:shop:5c78425ff9ead596-2', 2, 'bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805', 'posted', 1038946036361869772, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-4', '[{"account":"wallet:ann","currency":"EUR","minor":-40},{"account":"wallet:cy","currency":"EUR","minor":40}]', 'sess:world-1:5c78425ff9ead596-3', 1, '404330c1d7af5f8acbcb487e10a0958b437172e49d2bcf1120e50af5a68af3e4', NULL, 6385533033062851632, 0);
INSERT INTO public.positions VALUES ('sess:world-1:5c78425ff9ead596-3', 'wallet:ann', 'EUR', -40, 40, 0, -989617452244691584);
INSERT INTO public.positions VALUES ('sess:world-1:5c78425ff9ead596-3', 'wallet:cy', 'EUR', 40, 0, 0, -4968437516063348678);
INSERT INTO public.postings VALUES ('issued_ZEQ_3499', '[{"account":"platform:issuance","currency":"ZEQ","minor":-3499},{"account":"wallet:treasury","currency":"ZEQ","minor":3499}]', 0, -4174482828443803062, 1799089804163);
INSERT INTO public.postings VALUES ('tx_in-1', '[{"account":"external:bank","currency":"EUR","minor":-1000},{"account":"wallet:ann","currency":"EUR","minor":1000}]', 0, -6613074798114410920, 1799089804200);
INSERT INTO public.postings VALUES ('tx_in-2', '[{"account":"external:bank","currency":"EUR","minor":-100},{"account":"wallet:cy","currency":"EUR","minor":100}]', 0, 3530390763619983397, 1799089804233);
INSERT INTO public.postings VALUES ('tx_too-much', '[{"account":"wallet:ann","currency":"EUR","minor":5},{"account":"wallet:bob","currency":"EUR","minor":-5}]', 1, 8588262027567575023, 1799089804280);
INSERT INTO public.postings VALUES ('net_sess:world-1:5c78425ff9ead596-1_c0', '[{"account":"wallet:ann","currency":"EUR","minor":-280},{"account":"platform:fees","currency":"EUR","minor":30},{"account":"wallet:bob","currency":"EUR","minor":250}]', 0, 642758579361564620, 1799089804530);
INSERT INTO public.postings VALUES ('tx_out-1', '[{"account":"external:bank","currency":"EUR","minor":60},{"account":"wallet:cy","currency":"EUR","minor":-60}]', 0, -3548171017024142490, 1799089804683);
INSERT INTO public.postings VALUES ('mv_sess:shop:5c78425ff9ead596-2_2', '[{"account":"wallet:ann","currency":"EUR","minor":-7},{"account":"wallet:bob","currency":"EUR","minor":7}]', 0, 2126853125229921829, 1799089804770);
INSERT INTO public.results VALUES (1, 'sess:world-1:5c78425ff9ead596-1', -9148423948610876018);
INSERT INTO public.results VALUES (2, 'sess:shop:5c78425ff9ead596-2', 5408613939664542153);
INSERT INTO public.sealed VALUES (1, 7778613441699123, -8636308602064950552);
INSERT INTO public.sessions VALUES ('sess:world-1:5c78425ff9ead596-1', 'world-1', 'a', 'settled', NULL, 16, 1799089804555, 2, 'e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d', '{"mode":"netted","postings":1,"rejected":[],"journal_head":"e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d","netted":2}', 1, -2328023211503323752);
INSERT INTO public.sessions VALUES ('sess:shop:5c78425ff9ead596-2', 'shop', 'a', 'settled', NULL, 16, 1799089804805, 2, 'bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805', '{"mode":"replayed","postings":1,"rejected":[{"key":"sale-1","reason":"insufficient_funds"}],"journal_head":"bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805","netted":1}', 1, 1239645848852548459);
INSERT INTO public.sessions VALUES ('sess:world-1:5c78425ff9ead596-3', 'world-1', 'a', 'open', NULL, NULL, 1799089804861, 1, '404330c1d7af5f8acbcb487e10a0958b437172e49d2bcf1120e50af5a68af3e4', NULL, 1, 1418369616700387025);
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
