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
INSERT INTO "issuance a"._sqlx_migrations VALUES (1, 'rows', '2027-01-10 07:27:16.7657+00', true, '\xea2fd6d7d49353031f11e0d204bb12fe8f982d9908d8ebe3e49db47c7e8e8d562ca3a63ff86f9890f6917fbdfd70b1b5', 181505046);
INSERT INTO "issuance a"._sqlx_migrations VALUES (2, 'seals', '2027-01-10 07:27:16.952879+00', true, '\xca162ce07f97315c7ecf57acae1190e2188cb8dfd1550f108b22f13c405f7f1133e3aba30483436737bdc51bb113200c', 22799672);
INSERT INTO "issuance a".calendar VALUES (1, 0, 1);
INSERT INTO "issuance a".opened VALUES (1, 3);
INSERT INTO "issuance a".present VALUES (1, 'd54d8584-4a0e-4fe1-9f47-5cfbb3bc15ad', 1633472602, 1765006075378242, NULL);
INSERT INTO "issuance a".sealed VALUES (1, 1863222516895412, 3024878596400759970);
INSERT INTO "issuance a".spine VALUES ('a.1765006038002', 1, 0, 2271562771, 2271562770, 1, '0.999999999999', '0.999999999999', '0.911147', 1, 0, 'a', 2605113276567905122);
INSERT INTO "issuance a".spine VALUES ('a.1765006038002', 2, 0, 2271562772, 2271562771, 1, '0.999999999999', '0.999999999999', '0.01282', 1, 0, 'a', -554294401291804077);
INSERT INTO "issuance a".spine VALUES ('a.1765006038002', 3, 0, 2271562773, 2271562772, 1, '0.999999999999', '0.999999999999', '0.007671', 1, 0, 'a', -7514851873216145467);
INSERT INTO "issuance a".spine VALUES ('a.1765006040885', 1, 0, 2271562775, 2271562773, 2, '0.999999999999', '1.999999999998', '0.62929', 1, 0, 'a', -4753644254009231188);
INSERT INTO "issuance a".spine VALUES ('a.1765006040885', 2, 0, 2271562776, 2271562775, 1, '0.999999999999', '0.999999999999', '0.003807', 1, 0, 'a', 3973375331093118471);
INSERT INTO "issuance a".spine VALUES ('a.1765006040885', 3, 0, 2271562777, 2271562776, 1, '0.999999999999', '0.999999999999', '0.016676', 1, 0, 'a', -6688718480876691643);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 1, 0, 2271562779, 2271562777, 2, '0.999999999999', '1.999999999998', '0.748977', 1, 0, 'a', -6136767297990962911);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 2, 0, 2271562780, 2271562779, 1, '0.999999999999', '0.999999999999', '0.002516', 1, 0, 'a', -9047124219103989056);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 3, 0, 2271562781, 2271562780, 1, '0.999999999999', '0.999999999999', '0.003802', 1, 0, 'a', -1572906342997351457);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 4, 0, 2271562782, 2271562781, 1, '0.999999999999', '0.999999999999', '0.002514', 1, 0, 'a', 2936094464244609450);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 5, 0, 2271562783, 2271562782, 1, '0.999999999999', '0.999999999999', '0.0038', 1, 0, 'a', 5563676734964187825);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 6, 0, 2271562784, 2271562783, 1, '0.999999999999', '0.999999999999', '0.003799', 1, 0, 'a', -3081449854829661851);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 7, 0, 2271562785, 2271562784, 1, '0.999999999999', '0.999999999999', '0.010233', 1, 0, 'a', 9060180309214058601);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 8, 0, 2271562786, 2271562785, 1, '0.999999999999', '0.999999999999', '0.010232', 1, 0, 'a', 8562843231985710909);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 9, 0, 2271562787, 2271562786, 1, '0.999999999999', '0.999999999999', '0.008944', 1, 0, 'a', -6631868891771510891);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 10, 0, 2271562788, 2271562787, 1, '0.999999999999', '0.999999999999', '0.007656', 1, 0, 'a', -278883300817509362);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 11, 0, 2271562789, 2271562788, 1, '0.999999999999', '0.999999999999', '0.006368', 1, 0, 'a', 5295577217439838212);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 12, 0, 2271562790, 2271562789, 1, '0.999999999999', '0.999999999999', '0.002506', 1, 0, 'a', 1905300722733022940);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 13, 0, 2271562791, 2271562790, 1, '0.999999999999', '0.999999999999', '0.003792', 1, 0, 'a', -7025614907433824442);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 14, 0, 2271562792, 2271562791, 1, '0.999999999999', '0.999999999999', '0.005078', 1, 0, 'a', 413666720020734368);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 15, 0, 2271562793, 2271562792, 1, '0.999999999999', '0.999999999999', '0.005077', 1, 0, 'a', 5869523643716957922);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 16, 0, 2271562794, 2271562793, 1, '0.999999999999', '0.999999999999', '0.001215', 1, 0, 'a', -116244084373365214);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 17, 0, 2271562795, 2271562794, 1, '0.999999999999', '0.999999999999', '0.002501', 1, 0, 'a', -7391890315008733827);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 18, 0, 2271562796, 2271562795, 1, '0.999999999999', '0.999999999999', '0.003787', 1, 0, 'a', 7356079554314543123);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 19, 0, 2271562797, 2271562796, 1, '0.999999999999', '0.999999999999', '0.008934', 1, 0, 'a', -4802981565820615854);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 20, 0, 2271562798, 2271562797, 1, '0.999999999999', '0.999999999999', '0.006359', 1, 0, 'a', 6625952191854589326);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 21, 0, 2271562799, 2271562798, 1, '0.999999999999', '0.999999999999', '0.002497', 1, 0, 'a', 5516300553053099450);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 22, 0, 2271562800, 2271562799, 1, '0.999999999999', '0.999999999999', '0.003783', 1, 0, 'a', -2180720107531076522);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 23, 0, 2271562801, 2271562800, 1, '0.999999999999', '0.999999999999', '0.002495', 1, 0, 'a', -1697591088596417618);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 24, 0, 2271562802, 2271562801, 1, '0.999999999999', '0.999999999999', '0.007642', 1, 0, 'a', -2367075107054408367);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 25, 0, 2271562803, 2271562802, 1, '0.999999999999', '0.999999999999', '0.002493', 1, 0, 'a', 6435301605369777255);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 26, 0, 2271562804, 2271562803, 1, '0.999999999999', '0.999999999999', '0.00764', 1, 0, 'a', 6710659902347035805);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 27, 0, 2271562805, 2271562804, 1, '0.999999999999', '0.999999999999', '0.0115', 1, 0, 'a', 3863145939385464499);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 28, 0, 2271562806, 2271562805, 1, '0.999999999999', '0.999999999999', '0.003777', 1, 0, 'a', -6046415055473038041);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 29, 0, 2271562807, 2271562806, 1, '0.999999999999', '0.999999999999', '0.010211', 1, 0, 'a', -4470367739858603159);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 30, 0, 2271562808, 2271562807, 1, '0.999999999999', '0.999999999999', '0.002488', 1, 0, 'a', 4589718093388281694);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 31, 0, 2271562809, 2271562808, 1, '0.999999999999', '0.999999999999', '0.005061', 1, 0, 'a', -1653080582614917786);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 32, 0, 2271562810, 2271562809, 1, '0.999999999999', '0.999999999999', '0.006347', 1, 0, 'a', 5420985201736513976);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 33, 0, 2271562811, 2271562810, 1, '0.999999999999', '0.999999999999', '0.012781', 1, 0, 'a', -2044522077547155114);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 34, 0, 2271562812, 2271562811, 1, '0.999999999999', '0.999999999999', '0.005058', 1, 0, 'a', 8832890507437402106);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 35, 0, 2271562813, 2271562812, 1, '0.999999999999', '0.999999999999', '0.006344', 1, 0, 'a', -6968526962296773054);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 36, 0, 2271562814, 2271562813, 1, '0.999999999999', '0.999999999999', '0.005056', 1, 0, 'a', -3120527105196375967);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 37, 0, 2271562815, 2271562814, 1, '0.999999999999', '0.999999999999', '0.002481', 1, 0, 'a', 2087571094844833384);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 38, 0, 2271562816, 2271562815, 1, '0.999999999999', '0.999999999999', '0.006341', 1, 0, 'a', 257050001966619882);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 39, 0, 2271562817, 2271562816, 1, '0.999999999999', '0.999999999999', '0.001192', 1, 0, 'a', 3392783353843050900);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 40, 0, 2271562818, 2271562817, 1, '0.999999999999', '0.999999999999', '0.002478', 1, 0, 'a', -799702223422982096);
INSERT INTO "issuance a".spine VALUES ('a.1765006044093', 41, 0, 2271562819, 2271562818, 1, '0.999999999999', '0.999999999999', '0.011486', 1, 0, 'a', -6542454894949445488);
INSERT INTO public._sqlx_migrations VALUES (1, 'netting', '2027-01-10 07:27:17.315181+00', true, '\x2fff631c33472441d6384dfc474c20327a0c48304bc58c18da5b5801a89caa5046217cbdd9b6115bbdcb2c87c154ec0a', 103056304);
INSERT INTO public._sqlx_migrations VALUES (2, 'positions', '2027-01-10 07:27:17.315181+00', true, '\xb849823c3fe59ebcfb8008d20e6e928ec3d3af79331334390e4ea2945f1d72f7fec08896367e8947af38327ce68a22ae', 23957553);
INSERT INTO public._sqlx_migrations VALUES (3, 'seals', '2027-01-10 07:27:17.315181+00', true, '\x7a3396010327323bbe657e0e3058cd7fd0203852e65477613ae650c4d646bd235a9f8af4c94df529bdc5e08aba23d092', 65915250);
INSERT INTO public._sqlx_migrations VALUES (4, 'upkeep', '2027-01-10 07:27:17.315181+00', true, '\x1857950d9afc449779303330c1aea0e66d3a2329b7ca7235ff4aaecc53af5cfef4d1c9c00606ccb63b9430a8a0a07c80', 54941442);
INSERT INTO public._sqlx_migrations VALUES (5, 'verification', '2027-01-10 07:27:17.315181+00', true, '\x93f5a04f642eaacb6b5da5f66795b35f21cd3f315f61e6d6576b0b4bfd0798c20597a0f39e83f21f1692c90f5fbb4e34', 67787791);
INSERT INTO public._sqlx_migrations VALUES (6, 'takeover', '2027-01-10 07:27:17.315181+00', true, '\xfd8628dbec5993421e1acd1b4cc9c1e7dc5e4a5c0b7c63563f2dc960814f71870118eda675aba699d92485658e4e4984', 31349264);
INSERT INTO public._sqlx_migrations VALUES (7, 'takeover_opt_outs', '2027-01-10 07:27:17.315181+00', true, '\xb711d269486350e1cb439ccb7b51db4611313ad033daba39c37d8a8f41a93adfd87688c9c3a3b92b265a406ba53b307e', 11479154);
INSERT INTO public._sqlx_migrations VALUES (8, 'acceptances', '2027-01-10 07:27:17.315181+00', true, '\x4b0d9a2cf95bbd8cc819dd911ee0ff7f14b8f5c2c26d083ed34ab4750c865824dc2fe7c748fb215c51b32f4c096939d8', 14833364);
INSERT INTO public._sqlx_migrations VALUES (9, 'reachability', '2027-01-10 07:27:17.315181+00', true, '\x813fe096c553938b51a6a8183d41e66370f2b6c23993ba448df7fcf82eb96948bd2892782e78c7be32eb1fd9fdd3aa54', 59421924);
INSERT INTO public._sqlx_migrations VALUES (10, 'activation', '2027-01-10 07:27:17.315181+00', true, '\xa8c286f04627ae272b052af3d268bda95752a5b59e3a829780313a6d30d55d6ccc6c1d64c2ca053b4fa2ac1436d92dbe', 29676768);
INSERT INTO public.accounts VALUES ('platform:issuance', 'ZEQ', -3799, 0, -3313666440440617877, 1, 1799566074105);
INSERT INTO public.accounts VALUES ('wallet:treasury', 'ZEQ', 3799, 0, 3323556763568651924, 1, 1799566074105);
INSERT INTO public.accounts VALUES ('platform:fees', 'EUR', 30, 0, 2594695595180768490, 1, 1799566074709);
INSERT INTO public.accounts VALUES ('external:bank', 'EUR', -1040, 0, -6947138027993952533, 3, 1799566074994);
INSERT INTO public.accounts VALUES ('wallet:bob', 'EUR', 257, 0, 8019576841933945352, 2, 1799566075213);
INSERT INTO public.accounts VALUES ('wallet:cy', 'EUR', 40, 0, -3760566840475030268, 2, 1799566074994);
INSERT INTO public.accounts VALUES ('wallet:ann', 'EUR', 713, 40, -6511933619607252312, 3, 1799566075213);
INSERT INTO public.ledger_activation VALUES (1, '16712:905', 7729076649553968735, '00000001');
INSERT INTO public.ledger_clock VALUES (1, 1799566074573, 1799566074573, 0, -4659776884642968172);
INSERT INTO public.ledger_copy VALUES (1, '16712:905', -701185969720364742);
INSERT INTO public.ledger_members VALUES ('a');
INSERT INTO public.ledger_settings VALUES ('netting.credit.currency', 'ZEQ', -311976283996065237);
INSERT INTO public.ledger_settings VALUES ('netting.credit.places', '2', -2548047157198158308);
INSERT INTO public.ledger_settings VALUES ('issuance.genesis_ms', '0', -2431742470057708039);
INSERT INTO public.ledger_settings VALUES ('issuance.width', '1', 619574732839652514);
INSERT INTO public.ledger_timeline VALUES (1, 7729076649553968735, '00000001');
INSERT INTO public.ledger_writes VALUES ('a', 0, 22);
INSERT INTO public.lines VALUES ('platform:issuance', 'ZEQ', 1, 'issued_ZEQ_3799', -3799, -3799, 1799566074105, 8545675826664541338);
INSERT INTO public.lines VALUES ('wallet:treasury', 'ZEQ', 1, 'issued_ZEQ_3799', 3799, 3799, 1799566074105, -4357548176730101769);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 1, 'tx_in-1', -1000, -1000, 1799566074282, 5727641052028174907);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 1, 'tx_in-1', 1000, 1000, 1799566074282, -1851160042059030076);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 2, 'tx_in-2', -100, -1100, 1799566074365, 1879629184369959544);
INSERT INTO public.lines VALUES ('wallet:cy', 'EUR', 1, 'tx_in-2', 100, 100, 1799566074365, 1865269116856184541);
INSERT INTO public.lines VALUES ('platform:fees', 'EUR', 1, 'net_sess:world-1:9f94c124f030d877-1_c0', 30, 30, 1799566074709, -7512949761510846724);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 2, 'net_sess:world-1:9f94c124f030d877-1_c0', -280, 720, 1799566074709, -8911008808125961334);
INSERT INTO public.lines VALUES ('wallet:bob', 'EUR', 1, 'net_sess:world-1:9f94c124f030d877-1_c0', 250, 250, 1799566074709, -3871349706595157370);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 3, 'tx_out-1', 60, -1040, 1799566074994, -3676011521654348713);
INSERT INTO public.lines VALUES ('wallet:cy', 'EUR', 2, 'tx_out-1', -60, 40, 1799566074994, 7716864401741554999);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 3, 'mv_sess:shop:9f94c124f030d877-2_2', -7, 713, 1799566075213, -7677459023738701475);
INSERT INTO public.lines VALUES ('wallet:bob', 'EUR', 2, 'mv_sess:shop:9f94c124f030d877-2_2', 7, 257, 1799566075213, 6090490269415711252);
INSERT INTO public.movements VALUES ('world-1', 'order-1', '[{"account":"wallet:ann","currency":"EUR","minor":-250},{"account":"wallet:bob","currency":"EUR","minor":250}]', 'sess:world-1:9f94c124f030d877-1', 1, '31ee3263db2cf834dee9bd15afbfc824c1aed523321ca3ba6897c385b68e8cdf', NULL, 4972780644121826741, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-2', '[{"account":"platform:fees","currency":"EUR","minor":30},{"account":"wallet:ann","currency":"EUR","minor":-30}]', 'sess:world-1:9f94c124f030d877-1', 2, 'e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d', NULL, -6617929270625910761, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-3', '[{"account":"wallet:ann","currency":"EUR","minor":1},{"account":"wallet:dee","currency":"EUR","minor":-1}]', NULL, NULL, NULL, 'insufficient_funds', -2364659331609852662, 1799566074544);
INSERT INTO public.movements VALUES ('shop', 'sale-1', '[{"account":"wallet:bob","currency":"EUR","minor":80},{"account":"wallet:cy","currency":"EUR","minor":-80}]', 'sess:shop:9f94c124f030d877-2', 1, 'bbf00be4d7dc3e6120b91aa76fab8be3691517571d24e0553a84bce717b8ae59', 'insufficient_funds', -3701918277266544180, 0);
INSERT INTO public.movements VALUES ('shop', 'sale-2', '[{"account":"wallet:ann","currency":"EUR","minor":-7},{"account":"wallet:bob","currency":"EUR","minor":7}]', 'sess:shop:9f94c124f030d877-2', 2, 'bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805', 'posted', -1045302215083399595, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-4', '[{"account":"wallet:ann","currency":"EUR","minor":-40},{"account":"wallet:cy","currency":"EUR","minor":40}]', 'sess:world-1:9f94c124f030d877-3', 1, '404330c1d7af5f8acbcb487e10a0958b437172e49d2bcf1120e50af5a68af3e4', NULL, 2186934762960481383, 0);
INSERT INTO public.positions VALUES ('sess:world-1:9f94c124f030d877-3', 'wallet:ann', 'EUR', -40, 40, 0, 1290721412619044117);
INSERT INTO public.positions VALUES ('sess:world-1:9f94c124f030d877-3', 'wallet:cy', 'EUR', 40, 0, 0, -8278398406949421101);
INSERT INTO public.postings VALUES ('issued_ZEQ_3799', '[{"account":"platform:issuance","currency":"ZEQ","minor":-3799},{"account":"wallet:treasury","currency":"ZEQ","minor":3799}]', 0, 2805362779569540456, 1799566074105);
INSERT INTO public.postings VALUES ('tx_in-1', '[{"account":"external:bank","currency":"EUR","minor":-1000},{"account":"wallet:ann","currency":"EUR","minor":1000}]', 0, 6088182371918022635, 1799566074282);
INSERT INTO public.postings VALUES ('tx_in-2', '[{"account":"external:bank","currency":"EUR","minor":-100},{"account":"wallet:cy","currency":"EUR","minor":100}]', 0, -6849615231163221286, 1799566074365);
INSERT INTO public.postings VALUES ('tx_too-much', '[{"account":"wallet:ann","currency":"EUR","minor":5},{"account":"wallet:bob","currency":"EUR","minor":-5}]', 1, 6549699197717237799, 1799566074393);
INSERT INTO public.postings VALUES ('net_sess:world-1:9f94c124f030d877-1_c0', '[{"account":"wallet:ann","currency":"EUR","minor":-280},{"account":"platform:fees","currency":"EUR","minor":30},{"account":"wallet:bob","currency":"EUR","minor":250}]', 0, 1815526762590718850, 1799566074709);
INSERT INTO public.postings VALUES ('tx_out-1', '[{"account":"external:bank","currency":"EUR","minor":60},{"account":"wallet:cy","currency":"EUR","minor":-60}]', 0, 9201738584976199889, 1799566074994);
INSERT INTO public.postings VALUES ('mv_sess:shop:9f94c124f030d877-2_2', '[{"account":"wallet:ann","currency":"EUR","minor":-7},{"account":"wallet:bob","currency":"EUR","minor":7}]', 0, 3664998328788979160, 1799566075213);
INSERT INTO public.results VALUES (1, 'sess:world-1:9f94c124f030d877-1', -8022494191170013738);
INSERT INTO public.results VALUES (2, 'sess:shop:9f94c124f030d877-2', 1664187166267466119);
INSERT INTO public.sealed VALUES (1, 5960140059975827, -398743877406706766);
INSERT INTO public.sessions VALUES ('sess:world-1:9f94c124f030d877-1', 'world-1', 'a', 'settled', NULL, 16, 1799566074785, 2, 'e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d', '{"mode":"netted","postings":1,"rejected":[],"journal_head":"e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d","netted":2}', 1, 899370433398105942);
INSERT INTO public.sessions VALUES ('sess:shop:9f94c124f030d877-2', 'shop', 'a', 'settled', NULL, 16, 1799566075252, 2, 'bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805', '{"mode":"replayed","postings":1,"rejected":[{"key":"sale-1","reason":"insufficient_funds"}],"journal_head":"bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805","netted":1}', 1, -1293519769879389527);
INSERT INTO public.sessions VALUES ('sess:world-1:9f94c124f030d877-3', 'world-1', 'a', 'open', NULL, NULL, 1799566076006, 1, '404330c1d7af5f8acbcb487e10a0958b437172e49d2bcf1120e50af5a68af3e4', NULL, 1, 2118661391899261518);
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
