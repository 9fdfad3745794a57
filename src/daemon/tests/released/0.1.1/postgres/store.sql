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
INSERT INTO "issuance a"._sqlx_migrations VALUES (1, 'rows', '2026-12-25 19:52:41.772109+00', true, '\xea2fd6d7d49353031f11e0d204bb12fe8f982d9908d8ebe3e49db47c7e8e8d562ca3a63ff86f9890f6917fbdfd70b1b5', 115288305);
INSERT INTO "issuance a"._sqlx_migrations VALUES (2, 'seals', '2026-12-25 19:52:41.90965+00', true, '\xca162ce07f97315c7ecf57acae1190e2188cb8dfd1550f108b22f13c405f7f1133e3aba30483436737bdc51bb113200c', 11816446);
INSERT INTO "issuance a".calendar VALUES (1, 0, 1);
INSERT INTO "issuance a".opened VALUES (1, 3);
INSERT INTO "issuance a".present VALUES (1, '925ec4e7-18e4-47b2-bcc3-108dbd524902', 1490188586, 1763668399390352, NULL);
INSERT INTO "issuance a".sealed VALUES (1, 4707379788416453, -6373965686171738632);
INSERT INTO "issuance a".spine VALUES ('a.1763668362601', 1, 0, 2269841183, 2269841182, 1, '0.999999999999', '0.999999999999', '0.671347', 1, 0, 'a', 5755368068222886879);
INSERT INTO "issuance a".spine VALUES ('a.1763668362601', 2, 0, 2269841184, 2269841183, 1, '0.999999999999', '0.999999999999', '0.005967', 1, 0, 'a', 6529695479016902979);
INSERT INTO "issuance a".spine VALUES ('a.1763668362601', 3, 0, 2269841185, 2269841184, 1, '0.999999999999', '0.999999999999', '0.004679', 1, 0, 'a', 10798240685568484);
INSERT INTO "issuance a".spine VALUES ('a.1763668365443', 1, 0, 2269841187, 2269841185, 2, '0.999999999999', '1.999999999998', '0.331575', 1, 0, 'a', -1645613115187368427);
INSERT INTO "issuance a".spine VALUES ('a.1763668365443', 2, 0, 2269841188, 2269841187, 1, '0.999999999999', '0.999999999999', '0.002102', 1, 0, 'a', -7782007168026613068);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 1, 0, 2269841189, 2269841188, 1, '0.999999999999', '0.999999999999', '0.940324', 1, 0, 'a', 2312801643423191674);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 2, 0, 2269841190, 2269841189, 1, '0.999999999999', '0.999999999999', '0.008535', 1, 0, 'a', 1300828003774021032);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 3, 0, 2269841191, 2269841190, 1, '0.999999999999', '0.999999999999', '0.003386', 1, 0, 'a', 864600502249935700);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 4, 0, 2269841192, 2269841191, 1, '0.999999999999', '0.999999999999', '0.003385', 1, 0, 'a', -5279890806130573005);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 5, 0, 2269841193, 2269841192, 1, '0.999999999999', '0.999999999999', '0.004671', 1, 0, 'a', -6489372633091278472);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 6, 0, 2269841194, 2269841193, 1, '0.999999999999', '0.999999999999', '0.008531', 1, 0, 'a', -8103895176748338475);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 7, 0, 2269841195, 2269841194, 1, '0.999999999999', '0.999999999999', '0.004669', 1, 0, 'a', -7781125495091707382);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 8, 0, 2269841196, 2269841195, 1, '0.999999999999', '0.999999999999', '0.016251', 1, 0, 'a', 4420401748042418606);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 9, 0, 2269841197, 2269841196, 1, '0.999999999999', '0.999999999999', '0.004667', 1, 0, 'a', 8076667115481431681);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 10, 0, 2269841198, 2269841197, 1, '0.999999999999', '0.999999999999', '0.003379', 1, 0, 'a', -5566942591322590579);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 11, 0, 2269841199, 2269841198, 1, '0.999999999999', '0.999999999999', '0.002091', 1, 0, 'a', -7608859297101765956);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 12, 0, 2269841200, 2269841199, 1, '0.999999999999', '0.999999999999', '0.004664', 1, 0, 'a', 4684765109937288146);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 13, 0, 2269841201, 2269841200, 1, '0.999999999999', '0.999999999999', '0.002089', 1, 0, 'a', -2913874083846181504);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 14, 0, 2269841202, 2269841201, 1, '0.999999999999', '0.999999999999', '0.003375', 1, 0, 'a', -7730948755953270477);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 15, 0, 2269841203, 2269841202, 1, '0.999999999999', '0.999999999999', '0.017531', 1, 0, 'a', -324848435007272391);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 16, 0, 2269841204, 2269841203, 1, '0.999999999999', '0.999999999999', '0.01753', 1, 0, 'a', 6696986746263004525);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 17, 0, 2269841205, 2269841204, 1, '0.999999999999', '0.999999999999', '0.009807', 1, 0, 'a', -4951492460602841970);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 18, 0, 2269841206, 2269841205, 1, '0.999999999999', '0.999999999999', '0.003371', 1, 0, 'a', -2772410351619048459);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 19, 0, 2269841207, 2269841206, 1, '0.999999999999', '0.999999999999', '0.007231', 1, 0, 'a', 9167041182936992429);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 20, 0, 2269841208, 2269841207, 1, '0.999999999999', '0.999999999999', '0.002082', 1, 0, 'a', -8844749737113800616);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 21, 0, 2269841209, 2269841208, 1, '0.999999999999', '0.999999999999', '0.004655', 1, 0, 'a', 1982320219208240710);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 22, 0, 2269841210, 2269841209, 1, '0.999999999999', '0.999999999999', '0.00208', 1, 0, 'a', 3364869169013249864);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 23, 0, 2269841211, 2269841210, 1, '0.999999999999', '0.999999999999', '0.002079', 1, 0, 'a', -1592898785528781964);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 24, 0, 2269841212, 2269841211, 1, '0.999999999999', '0.999999999999', '0.005939', 1, 0, 'a', -4318479390466690101);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 25, 0, 2269841213, 2269841212, 1, '0.999999999999', '0.999999999999', '0.009799', 1, 0, 'a', 2209634059413086969);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 26, 0, 2269841214, 2269841213, 1, '0.999999999999', '0.999999999999', '0.003363', 1, 0, 'a', -6968548790947759059);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 27, 0, 2269841215, 2269841214, 1, '0.999999999999', '0.999999999999', '0.002075', 1, 0, 'a', -108632226775541842);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 28, 0, 2269841216, 2269841215, 1, '0.999999999999', '0.999999999999', '0.002074', 1, 0, 'a', 7740152484514146980);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 29, 0, 2269841217, 2269841216, 1, '0.999999999999', '0.999999999999', '0.004647', 1, 0, 'a', 2056312647585273894);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 30, 0, 2269841218, 2269841217, 1, '0.999999999999', '0.999999999999', '0.008507', 1, 0, 'a', -8210649525585034082);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 31, 0, 2269841219, 2269841218, 1, '0.999999999999', '0.999999999999', '0.01108', 1, 0, 'a', -3126460923195524605);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 32, 0, 2269841220, 2269841219, 1, '0.999999999999', '0.999999999999', '0.031671', 1, 0, 'a', 6005230140891395079);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 33, 0, 2269841221, 2269841220, 1, '0.999999999999', '0.999999999999', '0.003356', 1, 0, 'a', -2269573445397474963);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 34, 0, 2269841222, 2269841221, 1, '0.999999999999', '0.999999999999', '0.007216', 1, 0, 'a', 6428019160834453562);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 35, 0, 2269841223, 2269841222, 1, '0.999999999999', '0.999999999999', '0.007215', 1, 0, 'a', -5096192785443649688);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 36, 0, 2269841224, 2269841223, 1, '0.999999999999', '0.999999999999', '0.000779', 1, 0, 'a', -5187958233640051401);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 37, 0, 2269841225, 2269841224, 1, '0.999999999999', '0.999999999999', '0.004639', 1, 0, 'a', 2853416214477268069);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 38, 0, 2269841226, 2269841225, 1, '0.999999999999', '0.999999999999', '0.002064', 1, 0, 'a', 4403478457766263087);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 39, 0, 2269841227, 2269841226, 1, '0.999999999999', '0.999999999999', '0.007211', 1, 0, 'a', -7369492819781964717);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 40, 0, 2269841228, 2269841227, 1, '0.999999999999', '0.999999999999', '0.002062', 1, 0, 'a', -5392869345586901106);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 41, 0, 2269841229, 2269841228, 1, '0.999999999999', '0.999999999999', '0.004635', 1, 0, 'a', -9159572234463191362);
INSERT INTO "issuance a".spine VALUES ('a.1763668367474', 42, 0, 2269841230, 2269841229, 1, '0.999999999999', '0.999999999999', '0.01493', 1, 0, 'a', -6486483034967991183);
INSERT INTO public._sqlx_migrations VALUES (1, 'netting', '2026-12-25 19:52:42.09017+00', true, '\x2fff631c33472441d6384dfc474c20327a0c48304bc58c18da5b5801a89caa5046217cbdd9b6115bbdcb2c87c154ec0a', 119779399);
INSERT INTO public._sqlx_migrations VALUES (2, 'positions', '2026-12-25 19:52:42.215365+00', true, '\xb849823c3fe59ebcfb8008d20e6e928ec3d3af79331334390e4ea2945f1d72f7fec08896367e8947af38327ce68a22ae', 42521375);
INSERT INTO public._sqlx_migrations VALUES (3, 'seals', '2026-12-25 19:52:42.273633+00', true, '\x7a3396010327323bbe657e0e3058cd7fd0203852e65477613ae650c4d646bd235a9f8af4c94df529bdc5e08aba23d092', 132330704);
INSERT INTO public.accounts VALUES ('platform:issuance', 'ZEQ', -3599, 0, -8355088789013447954, 1, 1798228397515);
INSERT INTO public.accounts VALUES ('wallet:treasury', 'ZEQ', 3599, 0, -1522645928084492764, 1, 1798228397515);
INSERT INTO public.accounts VALUES ('platform:fees', 'EUR', 30, 0, 8648871302901226769, 1, 1798228398561);
INSERT INTO public.accounts VALUES ('external:bank', 'EUR', -1040, 0, -3680209439518135258, 3, 1798228399090);
INSERT INTO public.accounts VALUES ('wallet:bob', 'EUR', 257, 0, -6380248690383146137, 2, 1798228399342);
INSERT INTO public.accounts VALUES ('wallet:cy', 'EUR', 40, 0, -1971636761356275303, 2, 1798228399090);
INSERT INTO public.accounts VALUES ('wallet:ann', 'EUR', 713, 40, -1881565912974894329, 3, 1798228399342);
INSERT INTO public.lines VALUES ('platform:issuance', 'ZEQ', 1, 'issued_ZEQ_3599', -3599, -3599, 1798228397515, 7493726191527814930);
INSERT INTO public.lines VALUES ('wallet:treasury', 'ZEQ', 1, 'issued_ZEQ_3599', 3599, 3599, 1798228397515, -616193560117193894);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 1, 'tx_in-1', -1000, -1000, 1798228397690, 6758229769549912320);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 1, 'tx_in-1', 1000, 1000, 1798228397690, 8782589692780312342);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 2, 'tx_in-2', -100, -1100, 1798228397751, 6561069507960427825);
INSERT INTO public.lines VALUES ('wallet:cy', 'EUR', 1, 'tx_in-2', 100, 100, 1798228397751, -3127646538158249251);
INSERT INTO public.lines VALUES ('platform:fees', 'EUR', 1, 'net_sess:world-1:083949e61cfb72c0-1_c0', 30, 30, 1798228398561, -2223671790926906236);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 2, 'net_sess:world-1:083949e61cfb72c0-1_c0', -280, 720, 1798228398561, 8658076519192140940);
INSERT INTO public.lines VALUES ('wallet:bob', 'EUR', 1, 'net_sess:world-1:083949e61cfb72c0-1_c0', 250, 250, 1798228398561, 5843360037245348825);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 3, 'tx_out-1', 60, -1040, 1798228399090, -2486034668674977855);
INSERT INTO public.lines VALUES ('wallet:cy', 'EUR', 2, 'tx_out-1', -60, 40, 1798228399090, -4046274832646838504);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 3, 'mv_sess:shop:083949e61cfb72c0-2_2', -7, 713, 1798228399342, -1492736708937924139);
INSERT INTO public.lines VALUES ('wallet:bob', 'EUR', 2, 'mv_sess:shop:083949e61cfb72c0-2_2', 7, 257, 1798228399342, -9058507772625552318);
INSERT INTO public.movements VALUES ('world-1', 'order-1', '[{"account":"wallet:ann","currency":"EUR","minor":-250},{"account":"wallet:bob","currency":"EUR","minor":250}]', 'sess:world-1:083949e61cfb72c0-1', 1, '31ee3263db2cf834dee9bd15afbfc824c1aed523321ca3ba6897c385b68e8cdf', NULL, 5113183979253698658, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-2', '[{"account":"platform:fees","currency":"EUR","minor":30},{"account":"wallet:ann","currency":"EUR","minor":-30}]', 'sess:world-1:083949e61cfb72c0-1', 2, 'e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d', NULL, 2136417755727030513, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-3', '[{"account":"wallet:ann","currency":"EUR","minor":1},{"account":"wallet:dee","currency":"EUR","minor":-1}]', NULL, NULL, NULL, 'insufficient_funds', 3364423640961512197, 1798228398413);
INSERT INTO public.movements VALUES ('shop', 'sale-1', '[{"account":"wallet:bob","currency":"EUR","minor":80},{"account":"wallet:cy","currency":"EUR","minor":-80}]', 'sess:shop:083949e61cfb72c0-2', 1, 'bbf00be4d7dc3e6120b91aa76fab8be3691517571d24e0553a84bce717b8ae59', 'insufficient_funds', -2303954183631883593, 0);
INSERT INTO public.movements VALUES ('shop', 'sale-2', '[{"account":"wallet:ann","currency":"EUR","minor":-7},{"account":"wallet:bob","currency":"EUR","minor":7}]', 'sess:shop:083949e61cfb72c0-2', 2, 'bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805', 'posted', -6698463100988809678, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-4', '[{"account":"wallet:ann","currency":"EUR","minor":-40},{"account":"wallet:cy","currency":"EUR","minor":40}]', 'sess:world-1:083949e61cfb72c0-3', 1, '404330c1d7af5f8acbcb487e10a0958b437172e49d2bcf1120e50af5a68af3e4', NULL, -2834586284734136639, 0);
INSERT INTO public.positions VALUES ('sess:world-1:083949e61cfb72c0-3', 'wallet:ann', 'EUR', -40, 40, 0, 188108500679896252);
INSERT INTO public.positions VALUES ('sess:world-1:083949e61cfb72c0-3', 'wallet:cy', 'EUR', 40, 0, 0, 1735521596352640107);
INSERT INTO public.postings VALUES ('issued_ZEQ_3599', '[{"account":"platform:issuance","currency":"ZEQ","minor":-3599},{"account":"wallet:treasury","currency":"ZEQ","minor":3599}]', 0, -5151333029583606945, 1798228397515);
INSERT INTO public.postings VALUES ('tx_in-1', '[{"account":"external:bank","currency":"EUR","minor":-1000},{"account":"wallet:ann","currency":"EUR","minor":1000}]', 0, -352032943762371895, 1798228397690);
INSERT INTO public.postings VALUES ('tx_in-2', '[{"account":"external:bank","currency":"EUR","minor":-100},{"account":"wallet:cy","currency":"EUR","minor":100}]', 0, -4143171113862348699, 1798228397751);
INSERT INTO public.postings VALUES ('tx_too-much', '[{"account":"wallet:ann","currency":"EUR","minor":5},{"account":"wallet:bob","currency":"EUR","minor":-5}]', 1, -3545592008305636986, 1798228397829);
INSERT INTO public.postings VALUES ('net_sess:world-1:083949e61cfb72c0-1_c0', '[{"account":"wallet:ann","currency":"EUR","minor":-280},{"account":"platform:fees","currency":"EUR","minor":30},{"account":"wallet:bob","currency":"EUR","minor":250}]', 0, -1570266411646316381, 1798228398561);
INSERT INTO public.postings VALUES ('tx_out-1', '[{"account":"external:bank","currency":"EUR","minor":60},{"account":"wallet:cy","currency":"EUR","minor":-60}]', 0, 8163911985740743589, 1798228399090);
INSERT INTO public.postings VALUES ('mv_sess:shop:083949e61cfb72c0-2_2', '[{"account":"wallet:ann","currency":"EUR","minor":-7},{"account":"wallet:bob","currency":"EUR","minor":7}]', 0, 6418471980790010213, 1798228399342);
INSERT INTO public.results VALUES (1, 'sess:world-1:083949e61cfb72c0-1', 4395522932749963020);
INSERT INTO public.results VALUES (2, 'sess:shop:083949e61cfb72c0-2', 5529745221080736901);
INSERT INTO public.sealed VALUES (1, 6442902303318051, 5283950640124296052);
INSERT INTO public.sessions VALUES ('sess:world-1:083949e61cfb72c0-1', 'world-1', 'a', 'settled', NULL, 16, 1798228398698, 2, 'e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d', '{"mode":"netted","postings":1,"rejected":[],"journal_head":"e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d","netted":2}', 1, -5562411848838660839);
INSERT INTO public.sessions VALUES ('sess:shop:083949e61cfb72c0-2', 'shop', 'a', 'settled', NULL, 16, 1798228399415, 2, 'bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805', '{"mode":"replayed","postings":1,"rejected":[{"key":"sale-1","reason":"insufficient_funds"}],"journal_head":"bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805","netted":1}', 1, 7923385111070491259);
INSERT INTO public.sessions VALUES ('sess:world-1:083949e61cfb72c0-3', 'world-1', 'a', 'open', NULL, NULL, 1798228399694, 1, '404330c1d7af5f8acbcb487e10a0958b437172e49d2bcf1120e50af5a68af3e4', NULL, 1, -2872604491285644821);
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
CREATE UNIQUE INDEX sessions_open ON public.sessions USING btree (scope) WHERE (phase = 'open'::text);
CREATE INDEX sessions_settled ON public.sessions USING btree (stamp_ms) WHERE (phase = 'settled'::text);
CREATE INDEX sessions_turn ON public.sessions USING btree (turn) WHERE (phase <> 'settled'::text);
