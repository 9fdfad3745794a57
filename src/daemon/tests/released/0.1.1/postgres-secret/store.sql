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
INSERT INTO "issuance a"._sqlx_migrations VALUES (1, 'rows', '2026-12-25 19:53:26.377136+00', true, '\xea2fd6d7d49353031f11e0d204bb12fe8f982d9908d8ebe3e49db47c7e8e8d562ca3a63ff86f9890f6917fbdfd70b1b5', 121754785);
INSERT INTO "issuance a"._sqlx_migrations VALUES (2, 'seals', '2026-12-25 19:53:26.501861+00', true, '\xca162ce07f97315c7ecf57acae1190e2188cb8dfd1550f108b22f13c405f7f1133e3aba30483436737bdc51bb113200c', 36131137);
INSERT INTO "issuance a".calendar VALUES (1, 0, 1);
INSERT INTO "issuance a".opened VALUES (1, 3);
INSERT INTO "issuance a".present VALUES (1, '925ec4e7-18e4-47b2-bcc3-108dbd524902', 1535245003, 1763668444449744, NULL);
INSERT INTO "issuance a".sealed VALUES (1, 4278416647529890, -3754764635246821356);
INSERT INTO "issuance a".spine VALUES ('a.1763668407837', 1, 0, 2269841241, 2269841240, 1, '0.999999999999', '0.999999999999', '0.888792', 1, 0, 'a', -913817682794794914);
INSERT INTO "issuance a".spine VALUES ('a.1763668407837', 2, 0, 2269841242, 2269841241, 1, '0.999999999999', '0.999999999999', '0.008483', 1, 0, 'a', 204140654968693253);
INSERT INTO "issuance a".spine VALUES ('a.1763668407837', 3, 0, 2269841243, 2269841242, 1, '0.999999999999', '0.999999999999', '0.007195', 1, 0, 'a', 634343971931169983);
INSERT INTO "issuance a".spine VALUES ('a.1763668410241', 1, 0, 2269841244, 2269841243, 1, '0.999999999999', '0.999999999999', '0.984027', 1, 0, 'a', -8312791563874925568);
INSERT INTO "issuance a".spine VALUES ('a.1763668410241', 2, 0, 2269841245, 2269841244, 1, '0.999999999999', '0.999999999999', '0.036794', 1, 0, 'a', -5736337645614224540);
INSERT INTO "issuance a".spine VALUES ('a.1763668410241', 3, 0, 2269841246, 2269841245, 1, '0.999999999999', '0.999999999999', '0.013627', 1, 0, 'a', -1449718620058820538);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 1, 0, 2269841248, 2269841246, 2, '0.999999999999', '1.999999999998', '0.345671', 1, 0, 'a', 3562451809399926735);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 2, 0, 2269841249, 2269841248, 1, '0.999999999999', '0.999999999999', '0.004615', 1, 0, 'a', 4046999067446316521);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 3, 0, 2269841250, 2269841249, 1, '0.999999999999', '0.999999999999', '0.000753', 1, 0, 'a', 3325699887414488686);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 4, 0, 2269841251, 2269841250, 1, '0.999999999999', '0.999999999999', '0.002039', 1, 0, 'a', 3205732375200202004);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 5, 0, 2269841252, 2269841251, 1, '0.999999999999', '0.999999999999', '0.005899', 1, 0, 'a', -8165094194284412676);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 6, 0, 2269841253, 2269841252, 1, '0.999999999999', '0.999999999999', '0.004611', 1, 0, 'a', -7358548435349519159);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 7, 0, 2269841254, 2269841253, 1, '0.999999999999', '0.999999999999', '0.00461', 1, 0, 'a', 5108754302644245802);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 8, 0, 2269841255, 2269841254, 1, '0.999999999999', '0.999999999999', '0.002035', 1, 0, 'a', -4890594971171022208);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 9, 0, 2269841256, 2269841255, 1, '0.999999999999', '0.999999999999', '0.01233', 1, 0, 'a', 6255522201218632639);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 10, 0, 2269841257, 2269841256, 1, '0.999999999999', '0.999999999999', '0.000746', 1, 0, 'a', -7852935337331792058);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 11, 0, 2269841258, 2269841257, 1, '0.999999999999', '0.999999999999', '0.000745', 1, 0, 'a', -7587787625166535797);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 12, 0, 2269841259, 2269841258, 1, '0.999999999999', '0.999999999999', '0.002031', 1, 0, 'a', -6276990258064119967);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 13, 0, 2269841260, 2269841259, 1, '0.999999999999', '0.999999999999', '0.005891', 1, 0, 'a', -2347445456849989);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 14, 0, 2269841261, 2269841260, 1, '0.999999999999', '0.999999999999', '0.003316', 1, 0, 'a', -3874069789093314276);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 15, 0, 2269841262, 2269841261, 1, '0.999999999999', '0.999999999999', '0.003315', 1, 0, 'a', -8633960454108547212);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 16, 0, 2269841263, 2269841262, 1, '0.999999999999', '0.999999999999', '0.012323', 1, 0, 'a', -1093507913478726719);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 17, 0, 2269841264, 2269841263, 1, '0.999999999999', '0.999999999999', '0.011035', 1, 0, 'a', -5126750563899380280);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 18, 0, 2269841265, 2269841264, 1, '0.999999999999', '0.999999999999', '0.009747', 1, 0, 'a', 783511246389165815);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 19, 0, 2269841266, 2269841265, 1, '0.999999999999', '0.999999999999', '0.008459', 1, 0, 'a', -3795485880997550466);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 20, 0, 2269841267, 2269841266, 1, '0.999999999999', '0.999999999999', '0.008458', 1, 0, 'a', -6665397904735588673);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 21, 0, 2269841268, 2269841267, 1, '0.999999999999', '0.999999999999', '0.00717', 1, 0, 'a', -3138564117618625802);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 22, 0, 2269841269, 2269841268, 1, '0.999999999999', '0.999999999999', '0.007169', 1, 0, 'a', 4723167204381799929);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 23, 0, 2269841270, 2269841269, 1, '0.999999999999', '0.999999999999', '0.025186', 1, 0, 'a', 1917776605113136829);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 24, 0, 2269841271, 2269841270, 1, '0.999999999999', '0.999999999999', '0.013602', 1, 0, 'a', -7207119265633172272);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 25, 0, 2269841272, 2269841271, 1, '0.999999999999', '0.999999999999', '0.003305', 1, 0, 'a', 1886210231153281882);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 26, 0, 2269841273, 2269841272, 1, '0.999999999999', '0.999999999999', '0.002017', 1, 0, 'a', -8637452004877227803);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 27, 0, 2269841274, 2269841273, 1, '0.999999999999', '0.999999999999', '0.003303', 1, 0, 'a', 2222357002069663690);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 28, 0, 2269841275, 2269841274, 1, '0.999999999999', '0.999999999999', '0.007163', 1, 0, 'a', 3272877825204912401);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 29, 0, 2269841276, 2269841275, 1, '0.999999999999', '0.999999999999', '0.003301', 1, 0, 'a', 2876006170019407368);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 30, 0, 2269841277, 2269841276, 1, '0.999999999999', '0.999999999999', '0.01617', 1, 0, 'a', -1274416495343670263);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 31, 0, 2269841278, 2269841277, 1, '0.999999999999', '0.999999999999', '0.003299', 1, 0, 'a', -2851161680082885491);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 32, 0, 2269841279, 2269841278, 1, '0.999999999999', '0.999999999999', '0.003298', 1, 0, 'a', -1642929425724378740);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 33, 0, 2269841280, 2269841279, 1, '0.999999999999', '0.999999999999', '0.011019', 1, 0, 'a', 337708404854323243);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 34, 0, 2269841281, 2269841280, 1, '0.999999999999', '0.999999999999', '0.029036', 1, 0, 'a', 3600716331631364540);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 35, 0, 2269841282, 2269841281, 1, '0.999999999999', '0.999999999999', '0.002008', 1, 0, 'a', -2884815843741414949);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 36, 0, 2269841283, 2269841282, 1, '0.999999999999', '0.999999999999', '0.007155', 1, 0, 'a', -6074323173079295785);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 37, 0, 2269841284, 2269841283, 1, '0.999999999999', '0.999999999999', '0.003293', 1, 0, 'a', 2129874217933170083);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 38, 0, 2269841285, 2269841284, 1, '0.999999999999', '0.999999999999', '0.002005', 1, 0, 'a', 4498568177040488632);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 39, 0, 2269841286, 2269841285, 1, '0.999999999999', '0.999999999999', '0.005865', 1, 0, 'a', -1841422762377103324);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 40, 0, 2269841287, 2269841286, 1, '0.999999999999', '0.999999999999', '0.007151', 1, 0, 'a', -4944761705914044646);
INSERT INTO "issuance a".spine VALUES ('a.1763668412850', 41, 0, 2269841288, 2269841287, 1, '0.999999999999', '0.999999999999', '0.005863', 1, 0, 'a', 484548248230659842);
INSERT INTO public._sqlx_migrations VALUES (1, 'netting', '2026-12-25 19:53:26.805663+00', true, '\x2fff631c33472441d6384dfc474c20327a0c48304bc58c18da5b5801a89caa5046217cbdd9b6115bbdcb2c87c154ec0a', 189986498);
INSERT INTO public._sqlx_migrations VALUES (2, 'positions', '2026-12-25 19:53:27.010123+00', true, '\xb849823c3fe59ebcfb8008d20e6e928ec3d3af79331334390e4ea2945f1d72f7fec08896367e8947af38327ce68a22ae', 60962097);
INSERT INTO public._sqlx_migrations VALUES (3, 'seals', '2026-12-25 19:53:27.088886+00', true, '\x7a3396010327323bbe657e0e3058cd7fd0203852e65477613ae650c4d646bd235a9f8af4c94df529bdc5e08aba23d092', 191887744);
INSERT INTO public.accounts VALUES ('platform:issuance', 'ZEQ', -3599, 0, 248967379762385660, 1, 1798228442867);
INSERT INTO public.accounts VALUES ('wallet:treasury', 'ZEQ', 3599, 0, -1327928735146516502, 1, 1798228442867);
INSERT INTO public.accounts VALUES ('platform:fees', 'EUR', 30, 0, -8655187810209451599, 1, 1798228443675);
INSERT INTO public.accounts VALUES ('external:bank', 'EUR', -1040, 0, -2236472668068074526, 3, 1798228444089);
INSERT INTO public.accounts VALUES ('wallet:bob', 'EUR', 257, 0, 527633433879338423, 2, 1798228444528);
INSERT INTO public.accounts VALUES ('wallet:cy', 'EUR', 40, 0, 7431313471018102319, 2, 1798228444089);
INSERT INTO public.accounts VALUES ('wallet:ann', 'EUR', 713, 40, 8313419927349680709, 3, 1798228444528);
INSERT INTO public.lines VALUES ('platform:issuance', 'ZEQ', 1, 'issued_ZEQ_3599', -3599, -3599, 1798228442867, -4862717245945285019);
INSERT INTO public.lines VALUES ('wallet:treasury', 'ZEQ', 1, 'issued_ZEQ_3599', 3599, 3599, 1798228442867, -1085379676928197103);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 1, 'tx_in-1', -1000, -1000, 1798228443050, 1948740098089526133);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 1, 'tx_in-1', 1000, 1000, 1798228443050, -1684634097905750844);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 2, 'tx_in-2', -100, -1100, 1798228443114, 8039344900783433016);
INSERT INTO public.lines VALUES ('wallet:cy', 'EUR', 1, 'tx_in-2', 100, 100, 1798228443114, 5617151034894047572);
INSERT INTO public.lines VALUES ('platform:fees', 'EUR', 1, 'net_sess:world-1:e56e81cf85b2440b-1_c0', 30, 30, 1798228443675, -2970193039402259703);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 2, 'net_sess:world-1:e56e81cf85b2440b-1_c0', -280, 720, 1798228443675, -2932179102570664785);
INSERT INTO public.lines VALUES ('wallet:bob', 'EUR', 1, 'net_sess:world-1:e56e81cf85b2440b-1_c0', 250, 250, 1798228443675, 3161806522025898670);
INSERT INTO public.lines VALUES ('external:bank', 'EUR', 3, 'tx_out-1', 60, -1040, 1798228444089, -2416256919600425801);
INSERT INTO public.lines VALUES ('wallet:cy', 'EUR', 2, 'tx_out-1', -60, 40, 1798228444089, 4950616139358674261);
INSERT INTO public.lines VALUES ('wallet:ann', 'EUR', 3, 'mv_sess:shop:e56e81cf85b2440b-2_2', -7, 713, 1798228444528, -3183873587942980389);
INSERT INTO public.lines VALUES ('wallet:bob', 'EUR', 2, 'mv_sess:shop:e56e81cf85b2440b-2_2', 7, 257, 1798228444528, -6825474651571034830);
INSERT INTO public.movements VALUES ('world-1', 'order-1', '[{"account":"wallet:ann","currency":"EUR","minor":-250},{"account":"wallet:bob","currency":"EUR","minor":250}]', 'sess:world-1:e56e81cf85b2440b-1', 1, '31ee3263db2cf834dee9bd15afbfc824c1aed523321ca3ba6897c385b68e8cdf', NULL, 3564324928399280530, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-2', '[{"account":"platform:fees","currency":"EUR","minor":30},{"account":"wallet:ann","currency":"EUR","minor":-30}]', 'sess:world-1:e56e81cf85b2440b-1', 2, 'e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d', NULL, 5054816428277910201, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-3', '[{"account":"wallet:ann","currency":"EUR","minor":1},{"account":"wallet:dee","currency":"EUR","minor":-1}]', NULL, NULL, NULL, 'insufficient_funds', -8902939922494977106, 1798228443533);
INSERT INTO public.movements VALUES ('shop', 'sale-1', '[{"account":"wallet:bob","currency":"EUR","minor":80},{"account":"wallet:cy","currency":"EUR","minor":-80}]', 'sess:shop:e56e81cf85b2440b-2', 1, 'bbf00be4d7dc3e6120b91aa76fab8be3691517571d24e0553a84bce717b8ae59', 'insufficient_funds', -4287019102559743647, 0);
INSERT INTO public.movements VALUES ('shop', 'sale-2', '[{"account":"wallet:ann","currency":"EUR","minor":-7},{"account":"wallet:bob","currency":"EUR","minor":7}]', 'sess:shop:e56e81cf85b2440b-2', 2, 'bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805', 'posted', 5645098899472129686, 0);
INSERT INTO public.movements VALUES ('world-1', 'order-4', '[{"account":"wallet:ann","currency":"EUR","minor":-40},{"account":"wallet:cy","currency":"EUR","minor":40}]', 'sess:world-1:e56e81cf85b2440b-3', 1, '404330c1d7af5f8acbcb487e10a0958b437172e49d2bcf1120e50af5a68af3e4', NULL, -8251911622009945155, 0);
INSERT INTO public.positions VALUES ('sess:world-1:e56e81cf85b2440b-3', 'wallet:ann', 'EUR', -40, 40, 0, 5554060172175483316);
INSERT INTO public.positions VALUES ('sess:world-1:e56e81cf85b2440b-3', 'wallet:cy', 'EUR', 40, 0, 0, 6798567401787527985);
INSERT INTO public.postings VALUES ('issued_ZEQ_3599', '[{"account":"platform:issuance","currency":"ZEQ","minor":-3599},{"account":"wallet:treasury","currency":"ZEQ","minor":3599}]', 0, -5930732641347734894, 1798228442867);
INSERT INTO public.postings VALUES ('tx_in-1', '[{"account":"external:bank","currency":"EUR","minor":-1000},{"account":"wallet:ann","currency":"EUR","minor":1000}]', 0, -9006124623326291942, 1798228443050);
INSERT INTO public.postings VALUES ('tx_in-2', '[{"account":"external:bank","currency":"EUR","minor":-100},{"account":"wallet:cy","currency":"EUR","minor":100}]', 0, 8421488457946250943, 1798228443114);
INSERT INTO public.postings VALUES ('tx_too-much', '[{"account":"wallet:ann","currency":"EUR","minor":5},{"account":"wallet:bob","currency":"EUR","minor":-5}]', 1, -4268550572480900244, 1798228443181);
INSERT INTO public.postings VALUES ('net_sess:world-1:e56e81cf85b2440b-1_c0', '[{"account":"wallet:ann","currency":"EUR","minor":-280},{"account":"platform:fees","currency":"EUR","minor":30},{"account":"wallet:bob","currency":"EUR","minor":250}]', 0, 3703770914526834013, 1798228443675);
INSERT INTO public.postings VALUES ('tx_out-1', '[{"account":"external:bank","currency":"EUR","minor":60},{"account":"wallet:cy","currency":"EUR","minor":-60}]', 0, 622436449974589447, 1798228444089);
INSERT INTO public.postings VALUES ('mv_sess:shop:e56e81cf85b2440b-2_2', '[{"account":"wallet:ann","currency":"EUR","minor":-7},{"account":"wallet:bob","currency":"EUR","minor":7}]', 0, 5245770089503348159, 1798228444528);
INSERT INTO public.results VALUES (1, 'sess:world-1:e56e81cf85b2440b-1', -1807628346826765584);
INSERT INTO public.results VALUES (2, 'sess:shop:e56e81cf85b2440b-2', -457638186562507691);
INSERT INTO public.sealed VALUES (1, 8517758515603581, -5430804774180026868);
INSERT INTO public.sessions VALUES ('sess:world-1:e56e81cf85b2440b-1', 'world-1', 'a', 'settled', NULL, 16, 1798228443714, 2, 'e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d', '{"mode":"netted","postings":1,"rejected":[],"journal_head":"e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d","netted":2}', 1, 5031322301271562702);
INSERT INTO public.sessions VALUES ('sess:shop:e56e81cf85b2440b-2', 'shop', 'a', 'settled', NULL, 16, 1798228444629, 2, 'bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805', '{"mode":"replayed","postings":1,"rejected":[{"key":"sale-1","reason":"insufficient_funds"}],"journal_head":"bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805","netted":1}', 1, 8863330318089425431);
INSERT INTO public.sessions VALUES ('sess:world-1:e56e81cf85b2440b-3', 'world-1', 'a', 'open', NULL, NULL, 1798228444855, 1, '404330c1d7af5f8acbcb487e10a0958b437172e49d2bcf1120e50af5a68af3e4', NULL, 1, 9083415474903899204);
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
