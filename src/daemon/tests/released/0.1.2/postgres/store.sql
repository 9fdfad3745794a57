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
CREATE TABLE public.ledger_settings (
    name text NOT NULL COLLATE pg_catalog."C",
    value text NOT NULL,
    seal bigint NOT NULL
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
INSERT INTO "issuance a"._sqlx_migrations VALUES (1, 'rows', '2026-12-28 16:09:52.794678+00', true, '\xea2fd6d7d49353031f11e0d204bb12fe8f982d9908d8ebe3e49db47c7e8e8d562ca3a63ff86f9890f6917fbdfd70b1b5', 71191603);
INSERT INTO "issuance a"._sqlx_migrations VALUES (2, 'seals', '2026-12-28 16:09:52.882907+00', true, '\xca162ce07f97315c7ecf57acae1190e2188cb8dfd1550f108b22f13c405f7f1133e3aba30483436737bdc51bb113200c', 23145701);
INSERT INTO "issuance a".calendar VALUES (1, 0, 1);
INSERT INTO "issuance a".opened VALUES (1, 3);
INSERT INTO "issuance a".present VALUES (1, '9c60df4f-2d44-45d8-b0d2-b017e19c99e3', 1686018557, 1763914228440434, NULL);
INSERT INTO "issuance a".sealed VALUES (1, 4775174073412935, 7203260534387683421);
INSERT INTO "issuance a".spine VALUES ('a.1763914193685', 1, 0, 2270157568, 2270157567, 1, '0.999999999999', '0.999999999999', '0.285464', 1, 0, 'a', 687667083485628202);
INSERT INTO "issuance a".spine VALUES ('a.1763914193685', 2, 0, 2270157569, 2270157568, 1, '0.999999999999', '0.999999999999', '0.006184', 1, 0, 'a', 5429831039205915350);
INSERT INTO "issuance a".spine VALUES ('a.1763914195965', 1, 0, 2270157571, 2270157569, 2, '0.999999999999', '1.999999999998', '0.208241', 1, 0, 'a', 2413746806833249268);
INSERT INTO "issuance a".spine VALUES ('a.1763914195965', 2, 0, 2270157572, 2270157571, 1, '0.999999999999', '0.999999999999', '0.00232', 1, 0, 'a', 7044426747546228906);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 1, 0, 2270157574, 2270157572, 2, '0.999999999999', '1.999999999998', '0.236552', 1, 0, 'a', -2663925723244404971);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 2, 0, 2270157575, 2270157574, 1, '0.999999999999', '0.999999999999', '0.004891', 1, 0, 'a', 2584161155642759818);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 3, 0, 2270157576, 2270157575, 1, '0.999999999999', '0.999999999999', '0.002316', 1, 0, 'a', 4777786784262237034);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 4, 0, 2270157577, 2270157576, 1, '0.999999999999', '0.999999999999', '0.002315', 1, 0, 'a', 7136961084763399776);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 5, 0, 2270157578, 2270157577, 1, '0.999999999999', '0.999999999999', '0.002314', 1, 0, 'a', -4090666367914378397);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 6, 0, 2270157579, 2270157578, 1, '0.999999999999', '0.999999999999', '0.002313', 1, 0, 'a', 250446124104489807);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 7, 0, 2270157580, 2270157579, 1, '0.999999999999', '0.999999999999', '0.002312', 1, 0, 'a', 7214448038842721506);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 8, 0, 2270157581, 2270157580, 1, '0.999999999999', '0.999999999999', '0.002311', 1, 0, 'a', 1618823979733243196);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 9, 0, 2270157582, 2270157581, 1, '0.999999999999', '0.999999999999', '0.00231', 1, 0, 'a', -8299293782493988581);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 10, 0, 2270157583, 2270157582, 1, '0.999999999999', '0.999999999999', '0.002309', 1, 0, 'a', 4635156225520474911);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 11, 0, 2270157584, 2270157583, 1, '0.999999999999', '0.999999999999', '0.001021', 1, 0, 'a', -984975762097681067);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 12, 0, 2270157585, 2270157584, 1, '0.999999999999', '0.999999999999', '0.003594', 1, 0, 'a', -1026442913011363262);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 13, 0, 2270157586, 2270157585, 1, '0.999999999999', '0.999999999999', '0.001019', 1, 0, 'a', -920490248355969055);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 14, 0, 2270157587, 2270157586, 1, '0.999999999999', '0.999999999999', '0.001018', 1, 0, 'a', 8317929735505207769);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 15, 0, 2270157588, 2270157587, 1, '0.999999999999', '0.999999999999', '0.007452', 1, 0, 'a', -2452693748216094513);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 16, 0, 2270157589, 2270157588, 1, '0.999999999999', '0.999999999999', '0.006164', 1, 0, 'a', -1798720321124715178);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 17, 0, 2270157590, 2270157589, 1, '0.999999999999', '0.999999999999', '0.002302', 1, 0, 'a', -4587031958008260565);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 18, 0, 2270157591, 2270157590, 1, '0.999999999999', '0.999999999999', '0.001014', 1, 0, 'a', -8883570771753798260);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 19, 0, 2270157592, 2270157591, 1, '0.999999999999', '0.999999999999', '0.003587', 1, 0, 'a', 3627341443228907432);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 20, 0, 2270157593, 2270157592, 1, '0.999999999999', '0.999999999999', '0.002299', 1, 0, 'a', 5230360622677112459);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 21, 0, 2270157594, 2270157593, 1, '0.999999999999', '0.999999999999', '0.002298', 1, 0, 'a', -9026162477535591756);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 22, 0, 2270157595, 2270157594, 1, '0.999999999999', '0.999999999999', '0.003584', 1, 0, 'a', -677736701311049279);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 23, 0, 2270157596, 2270157595, 1, '0.999999999999', '0.999999999999', '0.002296', 1, 0, 'a', 7172259700211709332);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 24, 0, 2270157597, 2270157596, 1, '0.999999999999', '0.999999999999', '0.002295', 1, 0, 'a', 1102463779303370143);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 25, 0, 2270157598, 2270157597, 1, '0.999999999999', '0.999999999999', '0.010016', 1, 0, 'a', 8182298220951734885);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 26, 0, 2270157599, 2270157598, 1, '0.999999999999', '0.999999999999', '0.002293', 1, 0, 'a', 8009848170774325971);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 27, 0, 2270157600, 2270157599, 1, '0.999999999999', '0.999999999999', '0.003579', 1, 0, 'a', 2523373582701881062);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 28, 0, 2270157601, 2270157600, 1, '0.999999999999', '0.999999999999', '0.003578', 1, 0, 'a', 5583679625828289917);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 29, 0, 2270157602, 2270157601, 1, '0.999999999999', '0.999999999999', '0.001003', 1, 0, 'a', 7261473200484517404);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 30, 0, 2270157603, 2270157602, 1, '0.999999999999', '0.999999999999', '0.002289', 1, 0, 'a', 8546960646369730345);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 31, 0, 2270157604, 2270157603, 1, '0.999999999999', '0.999999999999', '0.007436', 1, 0, 'a', 6048587190170574861);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 32, 0, 2270157605, 2270157604, 1, '0.999999999999', '0.999999999999', '0.002287', 1, 0, 'a', 3027775588470125567);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 33, 0, 2270157606, 2270157605, 1, '0.999999999999', '0.999999999999', '0.003573', 1, 0, 'a', 4662968959533021933);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 34, 0, 2270157607, 2270157606, 1, '0.999999999999', '0.999999999999', '0.003572', 1, 0, 'a', -4834435806364529582);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 35, 0, 2270157608, 2270157607, 1, '0.999999999999', '0.999999999999', '0.003571', 1, 0, 'a', 5235932561168855472);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 36, 0, 2270157609, 2270157608, 1, '0.999999999999', '0.999999999999', '0.00357', 1, 0, 'a', 6834905753583778993);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 37, 0, 2270157610, 2270157609, 1, '0.999999999999', '0.999999999999', '0.002282', 1, 0, 'a', -7773852982563343866);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 38, 0, 2270157611, 2270157610, 1, '0.999999999999', '0.999999999999', '0.002281', 1, 0, 'a', -9044434912382688647);
INSERT INTO "issuance a".spine VALUES ('a.1763914198314', 39, 0, 2270157612, 2270157611, 1, '0.999999999999', '0.999999999999', '0.00228', 1, 0, 'a', 2011015999521580989);
INSERT INTO public._sqlx_migrations VALUES (1, 'netting', '2026-12-28 16:09:53.093402+00', true, '\x2fff631c33472441d6384dfc474c20327a0c48304bc58c18da5b5801a89caa5046217cbdd9b6115bbdcb2c87c154ec0a', 81266786);
INSERT INTO public._sqlx_migrations VALUES (2, 'positions', '2026-12-28 16:09:53.093402+00', true, '\xb849823c3fe59ebcfb8008d20e6e928ec3d3af79331334390e4ea2945f1d72f7fec08896367e8947af38327ce68a22ae', 45343846);
INSERT INTO public._sqlx_migrations VALUES (3, 'seals', '2026-12-28 16:09:53.093402+00', true, '\x7a3396010327323bbe657e0e3058cd7fd0203852e65477613ae650c4d646bd235a9f8af4c94df529bdc5e08aba23d092', 77147652);
INSERT INTO public._sqlx_migrations VALUES (4, 'upkeep', '2026-12-28 16:09:53.093402+00', true, '\x1857950d9afc449779303330c1aea0e66d3a2329b7ca7235ff4aaecc53af5cfef4d1c9c00606ccb63b9430a8a0a07c80', 69618223);
INSERT INTO public.accounts VALUES ('platform:issuance', 'ZEQ', -3499, 0, -676046649342183239, 1, 1798474228328);
INSERT INTO public.accounts VALUES ('wallet:treasury', 'ZEQ', 3499, 0, 1873647982334552258, 1, 1798474228328);
INSERT INTO public.accounts VALUES ('platform:fees', 'EUR', 30, 0, 1012637811118660385, 1, 1798474228668);
INSERT INTO public.accounts VALUES ('external:bank', 'EUR', -1040, 0, 4017266623763109109, 3, 1798474228834);
INSERT INTO public.accounts VALUES ('wallet:bob', 'EUR', 257, 0, -5623169119519676305, 2, 1798474228969);
INSERT INTO public.accounts VALUES ('wallet:cy', 'EUR', 40, 0, -7195093681181186108, 2, 1798474228834);
INSERT INTO public.accounts VALUES ('wallet:ann', 'EUR', 713, 40, 4374133414039422412, 3, 1798474228969);
INSERT INTO public.ledger_clock VALUES (1, 1798474228444, 1798474228444, 0, 3746268808501729986);
INSERT INTO public.ledger_copy VALUES (1, '16387:739', 2533700263900305663);
INSERT INTO public.ledger_settings VALUES ('netting.credit.currency', 'ZEQ', -8572005860983235010);
INSERT INTO public.ledger_settings VALUES ('netting.credit.places', '2', 2216940014069793108);
INSERT INTO public.ledger_settings VALUES ('issuance.genesis_ms', '0', 2019057396555327049);
INSERT INTO public.ledger_settings VALUES ('issuance.width', '1', 5096205504843453925);
INSERT INTO public.lines VALUES ('platform:issuance', 'ZEQ', 1, 'issued_ZEQ_3499', -3499, -3499, 1798474228328, 2556229911119909749);
INSERT INTO public.lines VALUES ('wallet:treasury', 'ZEQ', 1, 'issued_ZEQ_3499', 3499, 3499, 1798474228328, 5359574995463977240);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 1, 'tx_in-1', -1000, -1000, 1798474228438, 286689625258252017);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 1, 'tx_in-1', 1000, 1000, 1798474228438, 7075785752914395340);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 2, 'tx_in-2', -100, -1100, 1798474228466, -8883191176192840216);
INSERT INTO public.lines VALUES ('wallet:cy', 'EUR', 1, 'tx_in-2', 100, 100, 1798474228466, -5367844036375459255);
INSERT INTO public.lines VALUES ('platform:fees', 'EUR', 1, 'net_sess:world-1:65f39e2c7dd0602b-1_c0', 30, 30, 1798474228668, 6685302749060798132);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 2, 'net_sess:world-1:65f39e2c7dd0602b-1_c0', -280, 720, 1798474228668, -3325921715863774932);
INSERT INTO public.lines VALUES ('wallet:bob', 'EUR', 1, 'net_sess:world-1:65f39e2c7dd0602b-1_c0', 250, 250, 1798474228668, 2894345631934336748);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 3, 'tx_out-1', 60, -1040, 1798474228834, -5662527876357935564);
INSERT INTO public.lines VALUES ('wallet:cy', 'EUR', 2, 'tx_out-1', -60, 40, 1798474228834, -6598761509824653127);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 3, 'mv_sess:shop:65f39e2c7dd0602b-2_2', -7, 713, 1798474228969, -3160403554329992432);
INSERT INTO public.lines VALUES ('wallet:bob', 'EUR', 2, 'mv_sess:shop:65f39e2c7dd0602b-2_2', 7, 257, 1798474228969, -6103958933273769768);
INSERT INTO public.movements VALUES ('world-1', 'order-1', '[{"account":"wallet:ann","currency":"EUR","minor":-250},{"account":"wallet:bob","currency":"EUR","minor":250}]', 'sess:world-1:65f39e2c7dd0602b-1', 1, '31ee3263db2cf834dee9bd15afbfc824c1aed523321ca3ba6897c385b68e8cdf', NULL, 8033648199231327958, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-2', '[{"account":"platform:fees","currency":"EUR","minor":30},{"account":"wallet:ann","currency":"EUR","minor":-30}]', 'sess:world-1:65f39e2c7dd0602b-1', 2, 'e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d', NULL, 7099067785117413163, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-3', '[{"account":"wallet:ann","currency":"EUR","minor":1},{"account":"wallet:dee","currency":"EUR","minor":-1}]', NULL, NULL, NULL, 'insufficient_funds', -6446214890447242676, 1798474228622);
INSERT INTO public.movements VALUES ('shop', 'sale-1', '[{"account":"wallet:bob","currency":"EUR","minor":80},{"account":"wallet:cy","currency":"EUR","minor":-80}]', 'sess:shop:65f39e2c7dd0602b-2', 1, 'bbf00be4d7dc3e6120b91aa76fab8be3691517571d24e0553a84bce717b8ae59', 'insufficient_funds', 4241784558638864128, 0);
INSERT INTO public.movements VALUES ('shop', 'sale-2', '[{"account":"wallet:ann","currency":"EUR","minor":-7},{"account":"wallet:bob","currency":"EUR","minor":7}]', 'sess:shop:65f39e2c7dd0602b-2', 2, 'bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805', 'posted', 7614927509610140377, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-4', '[{"account":"wallet:ann","currency":"EUR","minor":-40},{"account":"wallet:cy","currency":"EUR","minor":40}]', 'sess:world-1:65f39e2c7dd0602b-3', 1, '404330c1d7af5f8acbcb487e10a0958b437172e49d2bcf1120e50af5a68af3e4', NULL, -7919466024835682569, 0);
INSERT INTO public.positions VALUES ('sess:world-1:65f39e2c7dd0602b-3', 'wallet:ann', 'EUR', -40, 40, 0, 5744508299067734121);
INSERT INTO public.positions VALUES ('sess:world-1:65f39e2c7dd0602b-3', 'wallet:cy', 'EUR', 40, 0, 0, -827308199329380017);
INSERT INTO public.postings VALUES ('issued_ZEQ_3499', '[{"account":"platform:issuance","currency":"ZEQ","minor":-3499},{"account":"wallet:treasury","currency":"ZEQ","minor":3499}]', 0, -5199623790075708578, 1798474228328);
INSERT INTO public.postings VALUES ('tx_in-1', '[{"account":"external:bank","currency":"EUR","minor":-1000},{"account":"wallet:ann","currency":"EUR","minor":1000}]', 0, -3179704779270963214, 1798474228438);
INSERT INTO public.postings VALUES ('tx_in-2', '[{"account":"external:bank","currency":"EUR","minor":-100},{"account":"wallet:cy","currency":"EUR","minor":100}]', 0, -3927568672320816146, 1798474228466);
INSERT INTO public.postings VALUES ('tx_too-much', '[{"account":"wallet:ann","currency":"EUR","minor":5},{"account":"wallet:bob","currency":"EUR","minor":-5}]', 1, 626451558281032337, 1798474228502);
INSERT INTO public.postings VALUES ('net_sess:world-1:65f39e2c7dd0602b-1_c0', '[{"account":"wallet:ann","currency":"EUR","minor":-280},{"account":"platform:fees","currency":"EUR","minor":30},{"account":"wallet:bob","currency":"EUR","minor":250}]', 0, 6698816911876974484, 1798474228668);
INSERT INTO public.postings VALUES ('tx_out-1', '[{"account":"external:bank","currency":"EUR","minor":60},{"account":"wallet:cy","currency":"EUR","minor":-60}]', 0, 64395740369765261, 1798474228834);
INSERT INTO public.postings VALUES ('mv_sess:shop:65f39e2c7dd0602b-2_2', '[{"account":"wallet:ann","currency":"EUR","minor":-7},{"account":"wallet:bob","currency":"EUR","minor":7}]', 0, -1783097417973160518, 1798474228969);
INSERT INTO public.results VALUES (1, 'sess:world-1:65f39e2c7dd0602b-1', 513409293206774647);
INSERT INTO public.results VALUES (2, 'sess:shop:65f39e2c7dd0602b-2', -8729460383156105525);
INSERT INTO public.sealed VALUES (1, 138842993314456, 5759971000145295255);
INSERT INTO public.sessions VALUES ('sess:world-1:65f39e2c7dd0602b-1', 'world-1', 'a', 'settled', NULL, 16, 1798474228697, 2, 'e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d', '{"mode":"netted","postings":1,"rejected":[],"journal_head":"e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d","netted":2}', 1, -3067318325992456689);
INSERT INTO public.sessions VALUES ('sess:shop:65f39e2c7dd0602b-2', 'shop', 'a', 'settled', NULL, 16, 1798474228997, 2, 'bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805', '{"mode":"replayed","postings":1,"rejected":[{"key":"sale-1","reason":"insufficient_funds"}],"journal_head":"bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805","netted":1}', 1, -7293873948607615727);
INSERT INTO public.sessions VALUES ('sess:world-1:65f39e2c7dd0602b-3', 'world-1', 'a', 'open', NULL, NULL, 1798474229069, 1, '404330c1d7af5f8acbcb487e10a0958b437172e49d2bcf1120e50af5a68af3e4', NULL, 1, 8648603541529887178);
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
ALTER TABLE ONLY public.ledger_forks
    ADD CONSTRAINT ledger_forks_pkey PRIMARY KEY (after_number);
ALTER TABLE ONLY public.ledger_gaps
    ADD CONSTRAINT ledger_gaps_pkey PRIMARY KEY (from_ms);
ALTER TABLE ONLY public.ledger_settings
    ADD CONSTRAINT ledger_settings_pkey PRIMARY KEY (name);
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
