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
INSERT INTO "issuance a"._sqlx_migrations VALUES (1, 'rows', '2026-12-28 16:10:33.198296+00', true, '\xea2fd6d7d49353031f11e0d204bb12fe8f982d9908d8ebe3e49db47c7e8e8d562ca3a63ff86f9890f6917fbdfd70b1b5', 58668411);
INSERT INTO "issuance a"._sqlx_migrations VALUES (2, 'seals', '2026-12-28 16:10:33.260091+00', true, '\xca162ce07f97315c7ecf57acae1190e2188cb8dfd1550f108b22f13c405f7f1133e3aba30483436737bdc51bb113200c', 8578536);
INSERT INTO "issuance a".calendar VALUES (1, 0, 1);
INSERT INTO "issuance a".opened VALUES (1, 3);
INSERT INTO "issuance a".present VALUES (1, '9c60df4f-2d44-45d8-b0d2-b017e19c99e3', 1726419063, 1763914268844349, NULL);
INSERT INTO "issuance a".sealed VALUES (1, 3441412866255846, 5214800045880101324);
INSERT INTO "issuance a".spine VALUES ('a.1763914233855', 1, 0, 2270157619, 2270157618, 1, '0.999999999999', '0.999999999999', '0.973958', 1, 0, 'a', 6491521739836527919);
INSERT INTO "issuance a".spine VALUES ('a.1763914233855', 2, 0, 2270157620, 2270157619, 1, '0.999999999999', '0.999999999999', '0.002272', 1, 0, 'a', -2867050012317799376);
INSERT INTO "issuance a".spine VALUES ('a.1763914233855', 3, 0, 2270157621, 2270157620, 1, '0.999999999999', '0.999999999999', '0.000984', 1, 0, 'a', -148821373613188791);
INSERT INTO "issuance a".spine VALUES ('a.1763914236258', 1, 0, 2270157623, 2270157621, 2, '0.999999999999', '1.999999999998', '0.066619', 1, 0, 'a', -596245068969240619);
INSERT INTO "issuance a".spine VALUES ('a.1763914236258', 2, 0, 2270157624, 2270157623, 1, '0.999999999999', '0.999999999999', '0.002268', 1, 0, 'a', -1264197974642330198);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 1, 0, 2270157625, 2270157624, 1, '0.999999999999', '0.999999999999', '0.99197', 1, 0, 'a', -298213141726838721);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 2, 0, 2270157626, 2270157625, 1, '0.999999999999', '0.999999999999', '0.008701', 1, 0, 'a', -532044945021441408);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 3, 0, 2270157627, 2270157626, 1, '0.999999999999', '0.999999999999', '0.0087', 1, 0, 'a', 9132370846723203686);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 4, 0, 2270157628, 2270157627, 1, '0.999999999999', '0.999999999999', '0.003551', 1, 0, 'a', 3938136422881792966);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 5, 0, 2270157629, 2270157628, 1, '0.999999999999', '0.999999999999', '0.011272', 1, 0, 'a', -8660500031929624528);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 6, 0, 2270157630, 2270157629, 1, '0.999999999999', '0.999999999999', '0.003549', 1, 0, 'a', 2501566188600801795);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 7, 0, 2270157631, 2270157630, 1, '0.999999999999', '0.999999999999', '0.012557', 1, 0, 'a', -7316457890576579111);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 8, 0, 2270157632, 2270157631, 1, '0.999999999999', '0.999999999999', '0.007408', 1, 0, 'a', -4064683278384852037);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 9, 0, 2270157633, 2270157632, 1, '0.999999999999', '0.999999999999', '0.00612', 1, 0, 'a', -6397277971312980354);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 10, 0, 2270157634, 2270157633, 1, '0.999999999999', '0.999999999999', '0.003545', 1, 0, 'a', -8094461474038987248);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 11, 0, 2270157635, 2270157634, 1, '0.999999999999', '0.999999999999', '0.003544', 1, 0, 'a', -2412890413738584167);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 12, 0, 2270157636, 2270157635, 1, '0.999999999999', '0.999999999999', '0.002256', 1, 0, 'a', -4410212952803454727);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 13, 0, 2270157637, 2270157636, 1, '0.999999999999', '0.999999999999', '0.002255', 1, 0, 'a', -7244828821609383732);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 14, 0, 2270157638, 2270157637, 1, '0.999999999999', '0.999999999999', '0.002254', 1, 0, 'a', 5968602447926380309);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 15, 0, 2270157639, 2270157638, 1, '0.999999999999', '0.999999999999', '0.00354', 1, 0, 'a', -8920350545794115529);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 16, 0, 2270157640, 2270157639, 1, '0.999999999999', '0.999999999999', '0.002252', 1, 0, 'a', 1347741985753967925);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 17, 0, 2270157641, 2270157640, 1, '0.999999999999', '0.999999999999', '0.002251', 1, 0, 'a', -3802362883704028022);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 18, 0, 2270157642, 2270157641, 1, '0.999999999999', '0.999999999999', '0.00225', 1, 0, 'a', -6962570509245162011);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 19, 0, 2270157643, 2270157642, 1, '0.999999999999', '0.999999999999', '0.002249', 1, 0, 'a', 4075720802607638245);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 20, 0, 2270157644, 2270157643, 1, '0.999999999999', '0.999999999999', '0.002248', 1, 0, 'a', 7404942254116056095);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 21, 0, 2270157645, 2270157644, 1, '0.999999999999', '0.999999999999', '0.006108', 1, 0, 'a', 3228421164689266800);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 22, 0, 2270157646, 2270157645, 1, '0.999999999999', '0.999999999999', '0.00482', 1, 0, 'a', 2078583428499169395);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 23, 0, 2270157647, 2270157646, 1, '0.999999999999', '0.999999999999', '0.002245', 1, 0, 'a', 5170845309060133190);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 24, 0, 2270157648, 2270157647, 1, '0.999999999999', '0.999999999999', '0.003531', 1, 0, 'a', 54473899782305521);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 25, 0, 2270157649, 2270157648, 1, '0.999999999999', '0.999999999999', '0.002243', 1, 0, 'a', -19837461242090425);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 26, 0, 2270157650, 2270157649, 1, '0.999999999999', '0.999999999999', '0.002242', 1, 0, 'a', -5827417976266282137);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 27, 0, 2270157651, 2270157650, 1, '0.999999999999', '0.999999999999', '0.002241', 1, 0, 'a', 1251292475453391933);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 28, 0, 2270157652, 2270157651, 1, '0.999999999999', '0.999999999999', '0.007388', 1, 0, 'a', 7337981856676070252);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 29, 0, 2270157653, 2270157652, 1, '0.999999999999', '0.999999999999', '0.002239', 1, 0, 'a', -1621878532873813898);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 30, 0, 2270157654, 2270157653, 1, '0.999999999999', '0.999999999999', '0.003525', 1, 0, 'a', 5832284612926075493);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 31, 0, 2270157655, 2270157654, 1, '0.999999999999', '0.999999999999', '0.002237', 1, 0, 'a', -1845136393891951537);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 32, 0, 2270157656, 2270157655, 1, '0.999999999999', '0.999999999999', '0.00481', 1, 0, 'a', -1472278591051130217);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 33, 0, 2270157657, 2270157656, 1, '0.999999999999', '0.999999999999', '0.003522', 1, 0, 'a', -1713567642126867860);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 34, 0, 2270157658, 2270157657, 1, '0.999999999999', '0.999999999999', '0.003521', 1, 0, 'a', -8701274514012422725);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 35, 0, 2270157659, 2270157658, 1, '0.999999999999', '0.999999999999', '0.00352', 1, 0, 'a', 8807470790858023190);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 36, 0, 2270157660, 2270157659, 1, '0.999999999999', '0.999999999999', '0.002232', 1, 0, 'a', 8779218817752411751);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 37, 0, 2270157661, 2270157660, 1, '0.999999999999', '0.999999999999', '0.002231', 1, 0, 'a', 2445987194506214523);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 38, 0, 2270157662, 2270157661, 1, '0.999999999999', '0.999999999999', '0.003517', 1, 0, 'a', -2327809732871493173);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 39, 0, 2270157663, 2270157662, 1, '0.999999999999', '0.999999999999', '0.002229', 1, 0, 'a', 6322137155081378436);
INSERT INTO "issuance a".spine VALUES ('a.1763914238532', 40, 0, 2270157664, 2270157663, 1, '0.999999999999', '0.999999999999', '0.002228', 1, 0, 'a', -3864305559891797832);
INSERT INTO public._sqlx_migrations VALUES (1, 'netting', '2026-12-28 16:10:33.420209+00', true, '\x2fff631c33472441d6384dfc474c20327a0c48304bc58c18da5b5801a89caa5046217cbdd9b6115bbdcb2c87c154ec0a', 92139243);
INSERT INTO public._sqlx_migrations VALUES (2, 'positions', '2026-12-28 16:10:33.420209+00', true, '\xb849823c3fe59ebcfb8008d20e6e928ec3d3af79331334390e4ea2945f1d72f7fec08896367e8947af38327ce68a22ae', 22050258);
INSERT INTO public._sqlx_migrations VALUES (3, 'seals', '2026-12-28 16:10:33.420209+00', true, '\x7a3396010327323bbe657e0e3058cd7fd0203852e65477613ae650c4d646bd235a9f8af4c94df529bdc5e08aba23d092', 90430259);
INSERT INTO public._sqlx_migrations VALUES (4, 'upkeep', '2026-12-28 16:10:33.420209+00', true, '\x1857950d9afc449779303330c1aea0e66d3a2329b7ca7235ff4aaecc53af5cfef4d1c9c00606ccb63b9430a8a0a07c80', 53849425);
INSERT INTO public.accounts VALUES ('platform:issuance', 'ZEQ', -3599, 0, -8367647531649359467, 1, 1798474268537);
INSERT INTO public.accounts VALUES ('wallet:treasury', 'ZEQ', 3599, 0, 6032463535940986140, 1, 1798474268537);
INSERT INTO public.accounts VALUES ('platform:fees', 'EUR', 30, 0, -313509259318143595, 1, 1798474268864);
INSERT INTO public.accounts VALUES ('external:bank', 'EUR', -1040, 0, -7123733040369332726, 3, 1798474268996);
INSERT INTO public.accounts VALUES ('wallet:bob', 'EUR', 257, 0, 6493924863603666655, 2, 1798474269097);
INSERT INTO public.accounts VALUES ('wallet:cy', 'EUR', 40, 0, -1164105198399453479, 2, 1798474268996);
INSERT INTO public.accounts VALUES ('wallet:ann', 'EUR', 713, 40, -3244038273992686372, 3, 1798474269097);
INSERT INTO public.ledger_clock VALUES (1, 1798474268698, 1798474268698, 0, 1063122012560586049);
INSERT INTO public.ledger_copy VALUES (1, '16616:868', -9208586459117115642);
INSERT INTO public.ledger_settings VALUES ('netting.credit.currency', 'ZEQ', 7161732123181685258);
INSERT INTO public.ledger_settings VALUES ('netting.credit.places', '2', -6111284531439815956);
INSERT INTO public.ledger_settings VALUES ('issuance.genesis_ms', '0', 2454470518823322237);
INSERT INTO public.ledger_settings VALUES ('issuance.width', '1', -2616505286841596419);
INSERT INTO public.lines VALUES ('platform:issuance', 'ZEQ', 1, 'issued_ZEQ_3599', -3599, -3599, 1798474268537, 3074491235711075546);
INSERT INTO public.lines VALUES ('wallet:treasury', 'ZEQ', 1, 'issued_ZEQ_3599', 3599, 3599, 1798474268537, 3456137394872894538);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 1, 'tx_in-1', -1000, -1000, 1798474268638, -5934462976595678210);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 1, 'tx_in-1', 1000, 1000, 1798474268638, -5399318603637669094);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 2, 'tx_in-2', -100, -1100, 1798474268667, 3843756826685277880);
INSERT INTO public.lines VALUES ('wallet:cy', 'EUR', 1, 'tx_in-2', 100, 100, 1798474268667, 3469711688101128246);
INSERT INTO public.lines VALUES ('platform:fees', 'EUR', 1, 'net_sess:world-1:46ae71bb64dbdf1f-1_c0', 30, 30, 1798474268864, -1958152149375962147);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 2, 'net_sess:world-1:46ae71bb64dbdf1f-1_c0', -280, 720, 1798474268864, -7372044694043791210);
INSERT INTO public.lines VALUES ('wallet:bob', 'EUR', 1, 'net_sess:world-1:46ae71bb64dbdf1f-1_c0', 250, 250, 1798474268864, -6802356827928207255);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 3, 'tx_out-1', 60, -1040, 1798474268996, 1513420816002081446);
INSERT INTO public.lines VALUES ('wallet:cy', 'EUR', 2, 'tx_out-1', -60, 40, 1798474268996, 7846688754560101595);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 3, 'mv_sess:shop:46ae71bb64dbdf1f-2_2', -7, 713, 1798474269097, -6364711589518219887);
INSERT INTO public.lines VALUES ('wallet:bob', 'EUR', 2, 'mv_sess:shop:46ae71bb64dbdf1f-2_2', 7, 257, 1798474269097, 4072446873851689187);
INSERT INTO public.movements VALUES ('world-1', 'order-1', '[{"account":"wallet:ann","currency":"EUR","minor":-250},{"account":"wallet:bob","currency":"EUR","minor":250}]', 'sess:world-1:46ae71bb64dbdf1f-1', 1, '31ee3263db2cf834dee9bd15afbfc824c1aed523321ca3ba6897c385b68e8cdf', NULL, -2827560167185898062, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-2', '[{"account":"platform:fees","currency":"EUR","minor":30},{"account":"wallet:ann","currency":"EUR","minor":-30}]', 'sess:world-1:46ae71bb64dbdf1f-1', 2, 'e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d', NULL, -7100135827210922883, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-3', '[{"account":"wallet:ann","currency":"EUR","minor":1},{"account":"wallet:dee","currency":"EUR","minor":-1}]', NULL, NULL, NULL, 'insufficient_funds', -1158455129704527412, 1798474268830);
INSERT INTO public.movements VALUES ('shop', 'sale-1', '[{"account":"wallet:bob","currency":"EUR","minor":80},{"account":"wallet:cy","currency":"EUR","minor":-80}]', 'sess:shop:46ae71bb64dbdf1f-2', 1, 'bbf00be4d7dc3e6120b91aa76fab8be3691517571d24e0553a84bce717b8ae59', 'insufficient_funds', -5305243828336374182, 0);
INSERT INTO public.movements VALUES ('shop', 'sale-2', '[{"account":"wallet:ann","currency":"EUR","minor":-7},{"account":"wallet:bob","currency":"EUR","minor":7}]', 'sess:shop:46ae71bb64dbdf1f-2', 2, 'bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805', 'posted', -4266551476575247481, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-4', '[{"account":"wallet:ann","currency":"EUR","minor":-40},{"account":"wallet:cy","currency":"EUR","minor":40}]', 'sess:world-1:46ae71bb64dbdf1f-3', 1, '404330c1d7af5f8acbcb487e10a0958b437172e49d2bcf1120e50af5a68af3e4', NULL, -7967241362190926096, 0);
INSERT INTO public.positions VALUES ('sess:world-1:46ae71bb64dbdf1f-3', 'wallet:ann', 'EUR', -40, 40, 0, 905377464144205790);
INSERT INTO public.positions VALUES ('sess:world-1:46ae71bb64dbdf1f-3', 'wallet:cy', 'EUR', 40, 0, 0, 2358696482548241301);
INSERT INTO public.postings VALUES ('issued_ZEQ_3599', '[{"account":"platform:issuance","currency":"ZEQ","minor":-3599},{"account":"wallet:treasury","currency":"ZEQ","minor":3599}]', 0, -4136436299989573681, 1798474268537);
INSERT INTO public.postings VALUES ('tx_in-1', '[{"account":"external:bank","currency":"EUR","minor":-1000},{"account":"wallet:ann","currency":"EUR","minor":1000}]', 0, 1356851383622616688, 1798474268638);
INSERT INTO public.postings VALUES ('tx_in-2', '[{"account":"external:bank","currency":"EUR","minor":-100},{"account":"wallet:cy","currency":"EUR","minor":100}]', 0, -1583380524775013708, 1798474268667);
INSERT INTO public.postings VALUES ('tx_too-much', '[{"account":"wallet:ann","currency":"EUR","minor":5},{"account":"wallet:bob","currency":"EUR","minor":-5}]', 1, -1290485902316240677, 1798474268721);
INSERT INTO public.postings VALUES ('net_sess:world-1:46ae71bb64dbdf1f-1_c0', '[{"account":"wallet:ann","currency":"EUR","minor":-280},{"account":"platform:fees","currency":"EUR","minor":30},{"account":"wallet:bob","currency":"EUR","minor":250}]', 0, -6810926035243311320, 1798474268864);
INSERT INTO public.postings VALUES ('tx_out-1', '[{"account":"external:bank","currency":"EUR","minor":60},{"account":"wallet:cy","currency":"EUR","minor":-60}]', 0, 1140142883637574769, 1798474268996);
INSERT INTO public.postings VALUES ('mv_sess:shop:46ae71bb64dbdf1f-2_2', '[{"account":"wallet:ann","currency":"EUR","minor":-7},{"account":"wallet:bob","currency":"EUR","minor":7}]', 0, -8171521855240279131, 1798474269097);
INSERT INTO public.results VALUES (1, 'sess:world-1:46ae71bb64dbdf1f-1', 2724597359790213793);
INSERT INTO public.results VALUES (2, 'sess:shop:46ae71bb64dbdf1f-2', 3974767654666028603);
INSERT INTO public.sealed VALUES (1, 1507789142161296, -3356671909512195203);
INSERT INTO public.sessions VALUES ('sess:world-1:46ae71bb64dbdf1f-1', 'world-1', 'a', 'settled', NULL, 16, 1798474268886, 2, 'e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d', '{"mode":"netted","postings":1,"rejected":[],"journal_head":"e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d","netted":2}', 1, -3811249784834332260);
INSERT INTO public.sessions VALUES ('sess:shop:46ae71bb64dbdf1f-2', 'shop', 'a', 'settled', NULL, 16, 1798474269122, 2, 'bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805', '{"mode":"replayed","postings":1,"rejected":[{"key":"sale-1","reason":"insufficient_funds"}],"journal_head":"bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805","netted":1}', 1, -9083301567831297986);
INSERT INTO public.sessions VALUES ('sess:world-1:46ae71bb64dbdf1f-3', 'world-1', 'a', 'open', NULL, NULL, 1798474269181, 1, '404330c1d7af5f8acbcb487e10a0958b437172e49d2bcf1120e50af5a68af3e4', NULL, 1, -496862795468172792);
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
