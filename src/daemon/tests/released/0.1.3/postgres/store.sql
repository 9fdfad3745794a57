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
INSERT INTO "issuance a"._sqlx_migrations VALUES (1, 'rows', '2026-12-31 15:45:00.736846+00', true, '\xea2fd6d7d49353031f11e0d204bb12fe8f982d9908d8ebe3e49db47c7e8e8d562ca3a63ff86f9890f6917fbdfd70b1b5', 17145706);
INSERT INTO "issuance a"._sqlx_migrations VALUES (2, 'seals', '2026-12-31 15:45:00.755248+00', true, '\xca162ce07f97315c7ecf57acae1190e2188cb8dfd1550f108b22f13c405f7f1133e3aba30483436737bdc51bb113200c', 3009661);
INSERT INTO "issuance a".calendar VALUES (1, 0, 1);
INSERT INTO "issuance a".opened VALUES (1, 3);
INSERT INTO "issuance a".present VALUES (1, '3450acb5-8006-4f03-b55c-bfcd32e38312', 1475427292, 1764171934733919, NULL);
INSERT INTO "issuance a".sealed VALUES (1, 7527408864039169, -1878703107834189652);
INSERT INTO "issuance a".spine VALUES ('a.1764171900962', 1, 0, 2270489237, 2270489236, 1, '0.999999999999', '0.999999999999', '0.540667', 1, 0, 'a', 2543666643561407419);
INSERT INTO "issuance a".spine VALUES ('a.1764171900962', 2, 0, 2270489238, 2270489237, 1, '0.999999999999', '0.999999999999', '0.001413', 1, 0, 'a', -4704067770404684533);
INSERT INTO "issuance a".spine VALUES ('a.1764171902660', 1, 0, 2270489239, 2270489238, 1, '0.999999999999', '0.999999999999', '0.725993', 1, 0, 'a', -1040398630384276907);
INSERT INTO "issuance a".spine VALUES ('a.1764171902660', 2, 0, 2270489240, 2270489239, 1, '0.999999999999', '0.999999999999', '0.001411', 1, 0, 'a', -8809315374676187316);
INSERT INTO "issuance a".spine VALUES ('a.1764171902660', 3, 0, 2270489241, 2270489240, 1, '0.999999999999', '0.999999999999', '0.00141', 1, 0, 'a', 4169715786393890319);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 1, 0, 2270489242, 2270489241, 1, '0.999999999999', '0.999999999999', '0.745295', 1, 0, 'a', 1950252364105618758);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 2, 0, 2270489243, 2270489242, 1, '0.999999999999', '0.999999999999', '0.001408', 1, 0, 'a', -7312194276266211854);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 3, 0, 2270489244, 2270489243, 1, '0.999999999999', '0.999999999999', '0.001407', 1, 0, 'a', 4697132295457562137);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 4, 0, 2270489245, 2270489244, 1, '0.999999999999', '0.999999999999', '0.001406', 1, 0, 'a', -1080656700789112625);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 5, 0, 2270489246, 2270489245, 1, '0.999999999999', '0.999999999999', '0.001405', 1, 0, 'a', -1272030993520921499);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 6, 0, 2270489247, 2270489246, 1, '0.999999999999', '0.999999999999', '0.002691', 1, 0, 'a', -1860730286405890623);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 7, 0, 2270489248, 2270489247, 1, '0.999999999999', '0.999999999999', '0.001403', 1, 0, 'a', 2327865400201858860);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 8, 0, 2270489249, 2270489248, 1, '0.999999999999', '0.999999999999', '0.001402', 1, 0, 'a', -743012496572922994);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 9, 0, 2270489250, 2270489249, 1, '0.999999999999', '0.999999999999', '0.001401', 1, 0, 'a', -5657206858335134019);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 10, 0, 2270489251, 2270489250, 1, '0.999999999999', '0.999999999999', '0.002687', 1, 0, 'a', -4617955245055361531);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 11, 0, 2270489252, 2270489251, 1, '0.999999999999', '0.999999999999', '0.001399', 1, 0, 'a', 6447805938539572947);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 12, 0, 2270489253, 2270489252, 1, '0.999999999999', '0.999999999999', '0.001398', 1, 0, 'a', 8734407268464717682);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 13, 0, 2270489254, 2270489253, 1, '0.999999999999', '0.999999999999', '0.001397', 1, 0, 'a', 2616405906306308636);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 14, 0, 2270489255, 2270489254, 1, '0.999999999999', '0.999999999999', '0.002683', 1, 0, 'a', 4372745458640022745);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 15, 0, 2270489256, 2270489255, 1, '0.999999999999', '0.999999999999', '0.002682', 1, 0, 'a', -1129639060173753859);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 16, 0, 2270489257, 2270489256, 1, '0.999999999999', '0.999999999999', '0.001394', 1, 0, 'a', 1417647322523618958);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 17, 0, 2270489258, 2270489257, 1, '0.999999999999', '0.999999999999', '0.001393', 1, 0, 'a', 7156096470205286508);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 18, 0, 2270489259, 2270489258, 1, '0.999999999999', '0.999999999999', '0.002679', 1, 0, 'a', 1765265211530419110);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 19, 0, 2270489260, 2270489259, 1, '0.999999999999', '0.999999999999', '0.001391', 1, 0, 'a', 2404226398607596363);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 20, 0, 2270489261, 2270489260, 1, '0.999999999999', '0.999999999999', '0.00139', 1, 0, 'a', 6563174318281809129);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 21, 0, 2270489262, 2270489261, 1, '0.999999999999', '0.999999999999', '0.002676', 1, 0, 'a', -8543587287670380578);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 22, 0, 2270489263, 2270489262, 1, '0.999999999999', '0.999999999999', '0.003962', 1, 0, 'a', 7534372960023144266);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 23, 0, 2270489264, 2270489263, 1, '0.999999999999', '0.999999999999', '0.001387', 1, 0, 'a', -4944653635761847201);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 24, 0, 2270489265, 2270489264, 1, '0.999999999999', '0.999999999999', '0.001386', 1, 0, 'a', 1096949675008442464);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 25, 0, 2270489266, 2270489265, 1, '0.999999999999', '0.999999999999', '0.002672', 1, 0, 'a', 7362718251292307327);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 26, 0, 2270489267, 2270489266, 1, '0.999999999999', '0.999999999999', '0.001384', 1, 0, 'a', 3498662045023533011);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 27, 0, 2270489268, 2270489267, 1, '0.999999999999', '0.999999999999', '0.001383', 1, 0, 'a', -4931926604819516589);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 28, 0, 2270489269, 2270489268, 1, '0.999999999999', '0.999999999999', '0.001382', 1, 0, 'a', -6153038896500878438);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 29, 0, 2270489270, 2270489269, 1, '0.999999999999', '0.999999999999', '0.001381', 1, 0, 'a', 8119601511391521432);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 30, 0, 2270489271, 2270489270, 1, '0.999999999999', '0.999999999999', '0.00138', 1, 0, 'a', -6522430467256492139);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 31, 0, 2270489272, 2270489271, 1, '0.999999999999', '0.999999999999', '0.001379', 1, 0, 'a', -2764773876638722896);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 32, 0, 2270489273, 2270489272, 1, '0.999999999999', '0.999999999999', '0.002665', 1, 0, 'a', -8781204127949011484);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 33, 0, 2270489274, 2270489273, 1, '0.999999999999', '0.999999999999', '0.001377', 1, 0, 'a', -401736364928153676);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 34, 0, 2270489275, 2270489274, 1, '0.999999999999', '0.999999999999', '0.002663', 1, 0, 'a', 8393153598576474251);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 35, 0, 2270489276, 2270489275, 1, '0.999999999999', '0.999999999999', '0.001375', 1, 0, 'a', 6948647240833505853);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 36, 0, 2270489277, 2270489276, 1, '0.999999999999', '0.999999999999', '0.001374', 1, 0, 'a', 5239725211814515864);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 37, 0, 2270489278, 2270489277, 1, '0.999999999999', '0.999999999999', '0.00266', 1, 0, 'a', -5885717989930686238);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 38, 0, 2270489279, 2270489278, 1, '0.999999999999', '0.999999999999', '0.001372', 1, 0, 'a', -8491426354107500982);
INSERT INTO "issuance a".spine VALUES ('a.1764171905007', 39, 0, 2270489280, 2270489279, 1, '0.999999999999', '0.999999999999', '0.001371', 1, 0, 'a', -2898834018973478768);
INSERT INTO public._sqlx_migrations VALUES (1, 'netting', '2026-12-31 15:45:00.813394+00', true, '\x2fff631c33472441d6384dfc474c20327a0c48304bc58c18da5b5801a89caa5046217cbdd9b6115bbdcb2c87c154ec0a', 15883469);
INSERT INTO public._sqlx_migrations VALUES (2, 'positions', '2026-12-31 15:45:00.813394+00', true, '\xb849823c3fe59ebcfb8008d20e6e928ec3d3af79331334390e4ea2945f1d72f7fec08896367e8947af38327ce68a22ae', 6749540);
INSERT INTO public._sqlx_migrations VALUES (3, 'seals', '2026-12-31 15:45:00.813394+00', true, '\x7a3396010327323bbe657e0e3058cd7fd0203852e65477613ae650c4d646bd235a9f8af4c94df529bdc5e08aba23d092', 18316043);
INSERT INTO public._sqlx_migrations VALUES (4, 'upkeep', '2026-12-31 15:45:00.813394+00', true, '\x1857950d9afc449779303330c1aea0e66d3a2329b7ca7235ff4aaecc53af5cfef4d1c9c00606ccb63b9430a8a0a07c80', 14868520);
INSERT INTO public._sqlx_migrations VALUES (5, 'verification', '2026-12-31 15:45:00.813394+00', true, '\x93f5a04f642eaacb6b5da5f66795b35f21cd3f315f61e6d6576b0b4bfd0798c20597a0f39e83f21f1692c90f5fbb4e34', 11619070);
INSERT INTO public.accounts VALUES ('platform:issuance', 'ZEQ', -3499, 0, -1395958732858927468, 1, 1798731935011);
INSERT INTO public.accounts VALUES ('wallet:treasury', 'ZEQ', 3499, 0, -5785489405002922426, 1, 1798731935011);
INSERT INTO public.accounts VALUES ('platform:fees', 'EUR', 30, 0, 6652442233285279008, 1, 1798731935162);
INSERT INTO public.accounts VALUES ('external:bank', 'EUR', -1040, 0, -3220720082980040648, 3, 1798731935207);
INSERT INTO public.accounts VALUES ('wallet:bob', 'EUR', 257, 0, 4211552739442187704, 2, 1798731935241);
INSERT INTO public.accounts VALUES ('wallet:cy', 'EUR', 40, 0, 5608219690154169064, 2, 1798731935207);
INSERT INTO public.accounts VALUES ('wallet:ann', 'EUR', 713, 40, 5292331125180537516, 3, 1798731935241);
INSERT INTO public.ledger_clock VALUES (1, 1798731935074, 1798731935074, 0, 8821905963431124791);
INSERT INTO public.ledger_copy VALUES (1, '16388:746', 9188426716974721579);
INSERT INTO public.ledger_settings VALUES ('netting.credit.currency', 'ZEQ', 1077676855041317094);
INSERT INTO public.ledger_settings VALUES ('netting.credit.places', '2', 39819803363347807);
INSERT INTO public.ledger_settings VALUES ('issuance.genesis_ms', '0', 2328500521481914081);
INSERT INTO public.ledger_settings VALUES ('issuance.width', '1', -3616019682581297588);
INSERT INTO public.ledger_timeline VALUES (1, 7725494329496188631, '00000001');
INSERT INTO public.ledger_writes VALUES ('a', 0, 22);
INSERT INTO public.lines VALUES ('platform:issuance', 'ZEQ', 1, 'issued_ZEQ_3499', -3499, -3499, 1798731935011, -1503249960884299173);
INSERT INTO public.lines VALUES ('wallet:treasury', 'ZEQ', 1, 'issued_ZEQ_3499', 3499, 3499, 1798731935011, 8548540982681893869);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 1, 'tx_in-1', -1000, -1000, 1798731935083, 1243427565014432478);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 1, 'tx_in-1', 1000, 1000, 1798731935083, -6733649880913115134);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 2, 'tx_in-2', -100, -1100, 1798731935095, -4920196968756518474);
INSERT INTO public.lines VALUES ('wallet:cy', 'EUR', 1, 'tx_in-2', 100, 100, 1798731935095, -6397835368199758223);
INSERT INTO public.lines VALUES ('platform:fees', 'EUR', 1, 'net_sess:world-1:08da8acfefafea35-1_c0', 30, 30, 1798731935162, -324717810575352118);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 2, 'net_sess:world-1:08da8acfefafea35-1_c0', -280, 720, 1798731935162, -6264137325704059198);
INSERT INTO public.lines VALUES ('wallet:bob', 'EUR', 1, 'net_sess:world-1:08da8acfefafea35-1_c0', 250, 250, 1798731935162, -4237306991785696858);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 3, 'tx_out-1', 60, -1040, 1798731935207, 5197826265941961242);
INSERT INTO public.lines VALUES ('wallet:cy', 'EUR', 2, 'tx_out-1', -60, 40, 1798731935207, 8091939979690735042);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 3, 'mv_sess:shop:08da8acfefafea35-2_2', -7, 713, 1798731935241, 9208111902176723993);
INSERT INTO public.lines VALUES ('wallet:bob', 'EUR', 2, 'mv_sess:shop:08da8acfefafea35-2_2', 7, 257, 1798731935241, -4534534104825886942);
INSERT INTO public.movements VALUES ('world-1', 'order-1', '[{"account":"wallet:ann","currency":"EUR","minor":-250},{"account":"wallet:bob","currency":"EUR","minor":250}]', 'sess:world-1:08da8acfefafea35-1', 1, '31ee3263db2cf834dee9bd15afbfc824c1aed523321ca3ba6897c385b68e8cdf', NULL, -2706722197898734724, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-2', '[{"account":"platform:fees","currency":"EUR","minor":30},{"account":"wallet:ann","currency":"EUR","minor":-30}]', 'sess:world-1:08da8acfefafea35-1', 2, 'e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d', NULL, -6536539222575843862, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-3', '[{"account":"wallet:ann","currency":"EUR","minor":1},{"account":"wallet:dee","currency":"EUR","minor":-1}]', NULL, NULL, NULL, 'insufficient_funds', -1648604887492633092, 1798731935146);
INSERT INTO public.movements VALUES ('shop', 'sale-1', '[{"account":"wallet:bob","currency":"EUR","minor":80},{"account":"wallet:cy","currency":"EUR","minor":-80}]', 'sess:shop:08da8acfefafea35-2', 1, 'bbf00be4d7dc3e6120b91aa76fab8be3691517571d24e0553a84bce717b8ae59', 'insufficient_funds', -4532082539562172394, 0);
INSERT INTO public.movements VALUES ('shop', 'sale-2', '[{"account":"wallet:ann","currency":"EUR","minor":-7},{"account":"wallet:bob","currency":"EUR","minor":7}]', 'sess:shop:08da8acfefafea35-2', 2, 'bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805', 'posted', -2826751765328131839, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-4', '[{"account":"wallet:ann","currency":"EUR","minor":-40},{"account":"wallet:cy","currency":"EUR","minor":40}]', 'sess:world-1:08da8acfefafea35-3', 1, '404330c1d7af5f8acbcb487e10a0958b437172e49d2bcf1120e50af5a68af3e4', NULL, 1689510859810750125, 0);
INSERT INTO public.positions VALUES ('sess:world-1:08da8acfefafea35-3', 'wallet:ann', 'EUR', -40, 40, 0, 7669402227445609687);
INSERT INTO public.positions VALUES ('sess:world-1:08da8acfefafea35-3', 'wallet:cy', 'EUR', 40, 0, 0, -3962361041973788661);
INSERT INTO public.postings VALUES ('issued_ZEQ_3499', '[{"account":"platform:issuance","currency":"ZEQ","minor":-3499},{"account":"wallet:treasury","currency":"ZEQ","minor":3499}]', 0, -4710795908138165193, 1798731935011);
INSERT INTO public.postings VALUES ('tx_in-1', '[{"account":"external:bank","currency":"EUR","minor":-1000},{"account":"wallet:ann","currency":"EUR","minor":1000}]', 0, 7226108395636296736, 1798731935083);
INSERT INTO public.postings VALUES ('tx_in-2', '[{"account":"external:bank","currency":"EUR","minor":-100},{"account":"wallet:cy","currency":"EUR","minor":100}]', 0, -8535482681055051324, 1798731935095);
INSERT INTO public.postings VALUES ('tx_too-much', '[{"account":"wallet:ann","currency":"EUR","minor":5},{"account":"wallet:bob","currency":"EUR","minor":-5}]', 1, -1820468664736517980, 1798731935108);
INSERT INTO public.postings VALUES ('net_sess:world-1:08da8acfefafea35-1_c0', '[{"account":"wallet:ann","currency":"EUR","minor":-280},{"account":"platform:fees","currency":"EUR","minor":30},{"account":"wallet:bob","currency":"EUR","minor":250}]', 0, 6614702432713247283, 1798731935162);
INSERT INTO public.postings VALUES ('tx_out-1', '[{"account":"external:bank","currency":"EUR","minor":60},{"account":"wallet:cy","currency":"EUR","minor":-60}]', 0, -4033308326242071600, 1798731935207);
INSERT INTO public.postings VALUES ('mv_sess:shop:08da8acfefafea35-2_2', '[{"account":"wallet:ann","currency":"EUR","minor":-7},{"account":"wallet:bob","currency":"EUR","minor":7}]', 0, -763526790390963024, 1798731935241);
INSERT INTO public.results VALUES (1, 'sess:world-1:08da8acfefafea35-1', -8212483207974150648);
INSERT INTO public.results VALUES (2, 'sess:shop:08da8acfefafea35-2', -1410163999000864944);
INSERT INTO public.sealed VALUES (1, 8138059975990619, -7201551218425833946);
INSERT INTO public.sessions VALUES ('sess:world-1:08da8acfefafea35-1', 'world-1', 'a', 'settled', NULL, 16, 1798731935172, 2, 'e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d', '{"mode":"netted","postings":1,"rejected":[],"journal_head":"e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d","netted":2}', 1, 618853673237499554);
INSERT INTO public.sessions VALUES ('sess:shop:08da8acfefafea35-2', 'shop', 'a', 'settled', NULL, 16, 1798731935252, 2, 'bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805', '{"mode":"replayed","postings":1,"rejected":[{"key":"sale-1","reason":"insufficient_funds"}],"journal_head":"bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805","netted":1}', 1, -4387680252635329563);
INSERT INTO public.sessions VALUES ('sess:world-1:08da8acfefafea35-3', 'world-1', 'a', 'open', NULL, NULL, 1798731935266, 1, '404330c1d7af5f8acbcb487e10a0958b437172e49d2bcf1120e50af5a68af3e4', NULL, 1, -6655472350154564685);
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
