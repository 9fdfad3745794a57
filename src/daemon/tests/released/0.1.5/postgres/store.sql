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
INSERT INTO "issuance a"._sqlx_migrations VALUES (1, 'rows', '2027-01-04 19:08:47.309237+00', true, '\xea2fd6d7d49353031f11e0d204bb12fe8f982d9908d8ebe3e49db47c7e8e8d562ca3a63ff86f9890f6917fbdfd70b1b5', 90147246);
INSERT INTO "issuance a"._sqlx_migrations VALUES (2, 'seals', '2027-01-04 19:08:47.404657+00', true, '\xca162ce07f97315c7ecf57acae1190e2188cb8dfd1550f108b22f13c405f7f1133e3aba30483436737bdc51bb113200c', 15590833);
INSERT INTO "issuance a".calendar VALUES (1, 0, 1);
INSERT INTO "issuance a".opened VALUES (1, 3);
INSERT INTO "issuance a".present VALUES (1, 'fdc671be-f578-4f14-8e5c-9599f21faeaf', 1463574345, 1764529763795844, NULL);
INSERT INTO "issuance a".sealed VALUES (1, 7557366905700359, 5533869545590715686);
INSERT INTO "issuance a".spine VALUES ('a.1764529728295', 1, 0, 2270949761, 2270949760, 1, '0.999999999999', '0.999999999999', '0.324673', 1, 0, 'a', -5944825765309044895);
INSERT INTO "issuance a".spine VALUES ('a.1764529728295', 2, 0, 2270949762, 2270949761, 1, '0.999999999999', '0.999999999999', '0.002922', 1, 0, 'a', -7073642991252041794);
INSERT INTO "issuance a".spine VALUES ('a.1764529730435', 1, 0, 2270949764, 2270949762, 2, '0.999999999999', '1.999999999998', '0.072418', 1, 0, 'a', 5709347051794828758);
INSERT INTO "issuance a".spine VALUES ('a.1764529730435', 2, 0, 2270949765, 2270949764, 1, '0.999999999999', '0.999999999999', '0.005493', 1, 0, 'a', -350483663721234168);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 1, 0, 2270949767, 2270949765, 2, '0.999999999999', '1.999999999998', '0.295066', 1, 0, 'a', 8305933833611141504);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 2, 0, 2270949768, 2270949767, 1, '0.999999999999', '0.999999999999', '0.006777', 1, 0, 'a', 7082480069207287391);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 3, 0, 2270949769, 2270949768, 1, '0.999999999999', '0.999999999999', '0.004202', 1, 0, 'a', 7667172217381915619);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 4, 0, 2270949770, 2270949769, 1, '0.999999999999', '0.999999999999', '0.009349', 1, 0, 'a', -5492053180582019763);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 5, 0, 2270949771, 2270949770, 1, '0.999999999999', '0.999999999999', '0.008061', 1, 0, 'a', 5795388451990177859);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 6, 0, 2270949772, 2270949771, 1, '0.999999999999', '0.999999999999', '0.006773', 1, 0, 'a', 5362608502153988866);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 7, 0, 2270949773, 2270949772, 1, '0.999999999999', '0.999999999999', '0.001624', 1, 0, 'a', -1406995336905552760);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 8, 0, 2270949774, 2270949773, 1, '0.999999999999', '0.999999999999', '0.023502', 1, 0, 'a', 8632082200948796220);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 9, 0, 2270949775, 2270949774, 1, '0.999999999999', '0.999999999999', '0.001622', 1, 0, 'a', -4868824191213410856);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 10, 0, 2270949776, 2270949775, 1, '0.999999999999', '0.999999999999', '0.006769', 1, 0, 'a', -7783161909528318686);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 11, 0, 2270949777, 2270949776, 1, '0.999999999999', '0.999999999999', '0.00162', 1, 0, 'a', -1318178316736461313);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 12, 0, 2270949778, 2270949777, 1, '0.999999999999', '0.999999999999', '0.008054', 1, 0, 'a', -1071416828377748050);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 13, 0, 2270949779, 2270949778, 1, '0.999999999999', '0.999999999999', '0.008053', 1, 0, 'a', 3834722973655975329);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 14, 0, 2270949780, 2270949779, 1, '0.999999999999', '0.999999999999', '0.001617', 1, 0, 'a', -8509486830505595552);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 15, 0, 2270949781, 2270949780, 1, '0.999999999999', '0.999999999999', '0.001616', 1, 0, 'a', 9013066624820638510);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 16, 0, 2270949782, 2270949781, 1, '0.999999999999', '0.999999999999', '0.001615', 1, 0, 'a', 6739110836297480217);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 17, 0, 2270949783, 2270949782, 1, '0.999999999999', '0.999999999999', '0.001614', 1, 0, 'a', 6275542926326436577);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 18, 0, 2270949784, 2270949783, 1, '0.999999999999', '0.999999999999', '0.010622', 1, 0, 'a', -6648657279036835942);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 19, 0, 2270949785, 2270949784, 1, '0.999999999999', '0.999999999999', '0.001612', 1, 0, 'a', -7098679269885505388);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 20, 0, 2270949786, 2270949785, 1, '0.999999999999', '0.999999999999', '0.009333', 1, 0, 'a', -6094439834668458541);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 21, 0, 2270949787, 2270949786, 1, '0.999999999999', '0.999999999999', '0.002897', 1, 0, 'a', 1157983839737787783);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 22, 0, 2270949788, 2270949787, 1, '0.999999999999', '0.999999999999', '0.001609', 1, 0, 'a', 3030219409422452867);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 23, 0, 2270949789, 2270949788, 1, '0.999999999999', '0.999999999999', '0.001608', 1, 0, 'a', 3465353281279602615);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 24, 0, 2270949790, 2270949789, 1, '0.999999999999', '0.999999999999', '0.001607', 1, 0, 'a', -7249392105089240283);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 25, 0, 2270949791, 2270949790, 1, '0.999999999999', '0.999999999999', '0.001606', 1, 0, 'a', -680232540952690436);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 26, 0, 2270949792, 2270949791, 1, '0.999999999999', '0.999999999999', '0.001605', 1, 0, 'a', -515286207245386588);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 27, 0, 2270949793, 2270949792, 1, '0.999999999999', '0.999999999999', '0.001604', 1, 0, 'a', 2951971423561557733);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 28, 0, 2270949794, 2270949793, 1, '0.999999999999', '0.999999999999', '0.001603', 1, 0, 'a', 7557411976718616588);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 29, 0, 2270949795, 2270949794, 1, '0.999999999999', '0.999999999999', '0.001602', 1, 0, 'a', -2966001754496114235);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 30, 0, 2270949796, 2270949795, 1, '0.999999999999', '0.999999999999', '0.006749', 1, 0, 'a', -5470992185841235653);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 31, 0, 2270949797, 2270949796, 1, '0.999999999999', '0.999999999999', '0.005461', 1, 0, 'a', 1941208518045977218);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 32, 0, 2270949798, 2270949797, 1, '0.999999999999', '0.999999999999', '0.004173', 1, 0, 'a', 8032407694945142638);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 33, 0, 2270949799, 2270949798, 1, '0.999999999999', '0.999999999999', '0.002885', 1, 0, 'a', 5171021175234369044);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 34, 0, 2270949800, 2270949799, 1, '0.999999999999', '0.999999999999', '0.001597', 1, 0, 'a', -1970823661481381393);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 35, 0, 2270949801, 2270949800, 1, '0.999999999999', '0.999999999999', '0.005457', 1, 0, 'a', -4550405598421426075);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 36, 0, 2270949802, 2270949801, 1, '0.999999999999', '0.999999999999', '0.009317', 1, 0, 'a', -8034007071487674840);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 37, 0, 2270949803, 2270949802, 1, '0.999999999999', '0.999999999999', '0.002881', 1, 0, 'a', 2549155817148572197);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 38, 0, 2270949804, 2270949803, 1, '0.999999999999', '0.999999999999', '0.006741', 1, 0, 'a', 826168396703004951);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 39, 0, 2270949805, 2270949804, 1, '0.999999999999', '0.999999999999', '0.002879', 1, 0, 'a', 5287238984586133532);
INSERT INTO "issuance a".spine VALUES ('a.1764529732939', 40, 0, 2270949806, 2270949805, 1, '0.999999999999', '0.999999999999', '0.004165', 1, 0, 'a', -1109615024719995892);
INSERT INTO public._sqlx_migrations VALUES (1, 'netting', '2027-01-04 19:08:47.667216+00', true, '\x2fff631c33472441d6384dfc474c20327a0c48304bc58c18da5b5801a89caa5046217cbdd9b6115bbdcb2c87c154ec0a', 119309481);
INSERT INTO public._sqlx_migrations VALUES (2, 'positions', '2027-01-04 19:08:47.667216+00', true, '\xb849823c3fe59ebcfb8008d20e6e928ec3d3af79331334390e4ea2945f1d72f7fec08896367e8947af38327ce68a22ae', 28271248);
INSERT INTO public._sqlx_migrations VALUES (3, 'seals', '2027-01-04 19:08:47.667216+00', true, '\x7a3396010327323bbe657e0e3058cd7fd0203852e65477613ae650c4d646bd235a9f8af4c94df529bdc5e08aba23d092', 88026236);
INSERT INTO public._sqlx_migrations VALUES (4, 'upkeep', '2027-01-04 19:08:47.667216+00', true, '\x1857950d9afc449779303330c1aea0e66d3a2329b7ca7235ff4aaecc53af5cfef4d1c9c00606ccb63b9430a8a0a07c80', 59001949);
INSERT INTO public._sqlx_migrations VALUES (5, 'verification', '2027-01-04 19:08:47.667216+00', true, '\x93f5a04f642eaacb6b5da5f66795b35f21cd3f315f61e6d6576b0b4bfd0798c20597a0f39e83f21f1692c90f5fbb4e34', 53107376);
INSERT INTO public._sqlx_migrations VALUES (6, 'takeover', '2027-01-04 19:08:47.667216+00', true, '\xfd8628dbec5993421e1acd1b4cc9c1e7dc5e4a5c0b7c63563f2dc960814f71870118eda675aba699d92485658e4e4984', 34790570);
INSERT INTO public._sqlx_migrations VALUES (7, 'takeover_opt_outs', '2027-01-04 19:08:47.667216+00', true, '\xb711d269486350e1cb439ccb7b51db4611313ad033daba39c37d8a8f41a93adfd87688c9c3a3b92b265a406ba53b307e', 17429714);
INSERT INTO public._sqlx_migrations VALUES (8, 'acceptances', '2027-01-04 19:08:47.667216+00', true, '\x4b0d9a2cf95bbd8cc819dd911ee0ff7f14b8f5c2c26d083ed34ab4750c865824dc2fe7c748fb215c51b32f4c096939d8', 23635621);
INSERT INTO public._sqlx_migrations VALUES (9, 'reachability', '2027-01-04 19:08:47.667216+00', true, '\x813fe096c553938b51a6a8183d41e66370f2b6c23993ba448df7fcf82eb96948bd2892782e78c7be32eb1fd9fdd3aa54', 28670615);
INSERT INTO public.accounts VALUES ('platform:issuance', 'ZEQ', -3499, 0, 3909375278796803146, 1, 1799089762942);
INSERT INTO public.accounts VALUES ('wallet:treasury', 'ZEQ', 3499, 0, 74870038115600077, 1, 1799089762942);
INSERT INTO public.accounts VALUES ('platform:fees', 'EUR', 30, 0, -3414865651160437131, 1, 1799089763454);
INSERT INTO public.accounts VALUES ('external:bank', 'EUR', -1040, 0, -8559095393981028118, 3, 1799089763648);
INSERT INTO public.accounts VALUES ('wallet:bob', 'EUR', 257, 0, 6465146439795650493, 2, 1799089763816);
INSERT INTO public.accounts VALUES ('wallet:cy', 'EUR', 40, 0, -6582715741893864676, 2, 1799089763648);
INSERT INTO public.accounts VALUES ('wallet:ann', 'EUR', 713, 40, -1337941759621583297, 3, 1799089763816);
INSERT INTO public.ledger_clock VALUES (1, 1799089763152, 1799089763152, 0, 6420747342098837611);
INSERT INTO public.ledger_copy VALUES (1, '16388:746', 719658766286702006);
INSERT INTO public.ledger_settings VALUES ('netting.credit.currency', 'ZEQ', -3032171192467231261);
INSERT INTO public.ledger_settings VALUES ('netting.credit.places', '2', 668090283998522273);
INSERT INTO public.ledger_settings VALUES ('issuance.genesis_ms', '0', -4221367950250625891);
INSERT INTO public.ledger_settings VALUES ('issuance.width', '1', 4403927494395597043);
INSERT INTO public.ledger_timeline VALUES (1, 7727031125772824698, '00000001');
INSERT INTO public.ledger_writes VALUES ('a', 0, 22);
INSERT INTO public.lines VALUES ('platform:issuance', 'ZEQ', 1, 'issued_ZEQ_3499', -3499, -3499, 1799089762942, 4364353526858713538);
INSERT INTO public.lines VALUES ('wallet:treasury', 'ZEQ', 1, 'issued_ZEQ_3499', 3499, 3499, 1799089762942, -5109073177957096972);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 1, 'tx_in-1', -1000, -1000, 1799089763085, 2909190041372941678);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 1, 'tx_in-1', 1000, 1000, 1799089763085, -3574248819564722842);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 2, 'tx_in-2', -100, -1100, 1799089763110, -6720494340087787714);
INSERT INTO public.lines VALUES ('wallet:cy', 'EUR', 1, 'tx_in-2', 100, 100, 1799089763110, -5745400706739886581);
INSERT INTO public.lines VALUES ('platform:fees', 'EUR', 1, 'net_sess:world-1:af7076facd7e87e0-1_c0', 30, 30, 1799089763454, 8916800232131679636);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 2, 'net_sess:world-1:af7076facd7e87e0-1_c0', -280, 720, 1799089763454, -7928455402322756152);
INSERT INTO public.lines VALUES ('wallet:bob', 'EUR', 1, 'net_sess:world-1:af7076facd7e87e0-1_c0', 250, 250, 1799089763454, 1803213227743087275);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 3, 'tx_out-1', 60, -1040, 1799089763648, -6968981803580629470);
INSERT INTO public.lines VALUES ('wallet:cy', 'EUR', 2, 'tx_out-1', -60, 40, 1799089763648, -4502777912529073006);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 3, 'mv_sess:shop:af7076facd7e87e0-2_2', -7, 713, 1799089763816, 4422486519495198337);
INSERT INTO public.lines VALUES ('wallet:bob', 'EUR', 2, 'mv_sess:shop:af7076facd7e87e0-2_2', 7, 257, 1799089763816, 1846902693366991980);
INSERT INTO public.movements VALUES ('world-1', 'order-1', '[{"account":"wallet:ann","currency":"EUR","minor":-250},{"account":"wallet:bob","currency":"EUR","minor":250}]', 'sess:world-1:af7076facd7e87e0-1', 1, '31ee3263db2cf834dee9bd15afbfc824c1aed523321ca3ba6897c385b68e8cdf', NULL, 6955129142411076297, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-2', '[{"account":"platform:fees","currency":"EUR","minor":30},{"account":"wallet:ann","currency":"EUR","minor":-30}]', 'sess:world-1:af7076facd7e87e0-1', 2, 'e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d', NULL, -8010429225266648464, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-3', '[{"account":"wallet:ann","currency":"EUR","minor":1},{"account":"wallet:dee","currency":"EUR","minor":-1}]', NULL, NULL, NULL, 'insufficient_funds', 7926717385609009060, 1799089763323);
INSERT INTO public.movements VALUES ('shop', 'sale-1', '[{"account":"wallet:bob","currency":"EUR","minor":80},{"account":"wallet:cy","currency":"EUR","minor":-80}]', 'sess:shop:af7076facd7e87e0-2', 1, 'bbf00be4d7dc3e6120b91aa76fab8be3691517571d24e0553a84bce717b8ae59', 'insufficient_funds', 4038345493929408450, 0);
INSERT INTO public.movements VALUES ('shop', 'sale-2', '[{"account":"wallet:ann","currency":"EUR","minor":-7},{"account":"wallet:bob","currency":"EUR","minor":7}]', 'sess:shop:af7076facd7e87e0-2', 2, 'bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805', 'posted', 5168204936259011108, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-4', '[{"account":"wallet:ann","currency":"EUR","minor":-40},{"account":"wallet:cy","currency":"EUR","minor":40}]', 'sess:world-1:af7076facd7e87e0-3', 1, '404330c1d7af5f8acbcb487e10a0958b437172e49d2bcf1120e50af5a68af3e4', NULL, 3046859711786706146, 0);
INSERT INTO public.positions VALUES ('sess:world-1:af7076facd7e87e0-3', 'wallet:ann', 'EUR', -40, 40, 0, 1366230060300137177);
INSERT INTO public.positions VALUES ('sess:world-1:af7076facd7e87e0-3', 'wallet:cy', 'EUR', 40, 0, 0, -5034434501844346275);
INSERT INTO public.postings VALUES ('issued_ZEQ_3499', '[{"account":"platform:issuance","currency":"ZEQ","minor":-3499},{"account":"wallet:treasury","currency":"ZEQ","minor":3499}]', 0, 8502334768912106556, 1799089762942);
INSERT INTO public.postings VALUES ('tx_in-1', '[{"account":"external:bank","currency":"EUR","minor":-1000},{"account":"wallet:ann","currency":"EUR","minor":1000}]', 0, -8245524741044456197, 1799089763085);
INSERT INTO public.postings VALUES ('tx_in-2', '[{"account":"external:bank","currency":"EUR","minor":-100},{"account":"wallet:cy","currency":"EUR","minor":100}]', 0, 7066307709648022762, 1799089763110);
INSERT INTO public.postings VALUES ('tx_too-much', '[{"account":"wallet:ann","currency":"EUR","minor":5},{"account":"wallet:bob","currency":"EUR","minor":-5}]', 1, 8112497314097162604, 1799089763164);
INSERT INTO public.postings VALUES ('net_sess:world-1:af7076facd7e87e0-1_c0', '[{"account":"wallet:ann","currency":"EUR","minor":-280},{"account":"platform:fees","currency":"EUR","minor":30},{"account":"wallet:bob","currency":"EUR","minor":250}]', 0, -7916145393024976687, 1799089763454);
INSERT INTO public.postings VALUES ('tx_out-1', '[{"account":"external:bank","currency":"EUR","minor":60},{"account":"wallet:cy","currency":"EUR","minor":-60}]', 0, 3404505524502667413, 1799089763648);
INSERT INTO public.postings VALUES ('mv_sess:shop:af7076facd7e87e0-2_2', '[{"account":"wallet:ann","currency":"EUR","minor":-7},{"account":"wallet:bob","currency":"EUR","minor":7}]', 0, -3618557267039007595, 1799089763816);
INSERT INTO public.results VALUES (1, 'sess:world-1:af7076facd7e87e0-1', -6443287231898994148);
INSERT INTO public.results VALUES (2, 'sess:shop:af7076facd7e87e0-2', -484123867689574846);
INSERT INTO public.sealed VALUES (1, 5645850780238593, -7811082719801126561);
INSERT INTO public.sessions VALUES ('sess:world-1:af7076facd7e87e0-1', 'world-1', 'a', 'settled', NULL, 16, 1799089763505, 2, 'e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d', '{"mode":"netted","postings":1,"rejected":[],"journal_head":"e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d","netted":2}', 1, -5272746672615879643);
INSERT INTO public.sessions VALUES ('sess:shop:af7076facd7e87e0-2', 'shop', 'a', 'settled', NULL, 16, 1799089763843, 2, 'bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805', '{"mode":"replayed","postings":1,"rejected":[{"key":"sale-1","reason":"insufficient_funds"}],"journal_head":"bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805","netted":1}', 1, -170956971973729625);
INSERT INTO public.sessions VALUES ('sess:world-1:af7076facd7e87e0-3', 'world-1', 'a', 'open', NULL, NULL, 1799089763894, 1, '404330c1d7af5f8acbcb487e10a0958b437172e49d2bcf1120e50af5a68af3e4', NULL, 1, 7622107144587939058);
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
