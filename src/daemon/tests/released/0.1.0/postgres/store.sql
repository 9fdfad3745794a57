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
SET default_tablespace = '';
SET default_table_access_method = heap;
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
    reserved bigint NOT NULL
);
CREATE TABLE public.movements (
    scope text NOT NULL,
    key text NOT NULL,
    legs text NOT NULL,
    session text,
    seq bigint,
    link text,
    outcome text,
    CONSTRAINT movements_outcome_check CHECK ((outcome = ANY (ARRAY['posted'::text, 'insufficient_funds'::text, 'overflow'::text]))),
    CONSTRAINT movements_seq_check CHECK ((seq > 0))
);
CREATE TABLE public.postings (
    id text NOT NULL,
    legs text NOT NULL,
    refused bigint NOT NULL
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
    turn bigint NOT NULL,
    CONSTRAINT sessions_chunk_width_check CHECK ((chunk_width > 0)),
    CONSTRAINT sessions_phase_check CHECK ((phase = ANY (ARRAY['open'::text, 'netting'::text, 'replaying'::text, 'settled'::text])))
);
CREATE TABLE public.swept (
    one bigint NOT NULL,
    times bigint NOT NULL,
    CONSTRAINT swept_one_check CHECK ((one = 1))
);
INSERT INTO public._sqlx_migrations VALUES (1, 'netting', '2026-12-25 19:51:34.02728+00', true, '\x2fff631c33472441d6384dfc474c20327a0c48304bc58c18da5b5801a89caa5046217cbdd9b6115bbdcb2c87c154ec0a', 89250000);
INSERT INTO public.accounts VALUES ('platform:fees', 'EUR', 30, 0);
INSERT INTO public.accounts VALUES ('external:bank', 'EUR', -1040, 0);
INSERT INTO public.accounts VALUES ('wallet:bob', 'EUR', 257, 0);
INSERT INTO public.accounts VALUES ('wallet:cy', 'EUR', 40, 0);
INSERT INTO public.accounts VALUES ('wallet:ann', 'EUR', 713, 40);
INSERT INTO public.movements VALUES ('world-1', 'order-3', '[{"account":"wallet:ann","currency":"EUR","minor":1},{"account":"wallet:dee","currency":"EUR","minor":-1}]', NULL, NULL, NULL, 'insufficient_funds');
INSERT INTO public.movements VALUES ('world-1', 'order-1', '[{"account":"wallet:ann","currency":"EUR","minor":-250},{"account":"wallet:bob","currency":"EUR","minor":250}]', 'sess:world-1:2e232aef68d7d6a5-1', 1, '31ee3263db2cf834dee9bd15afbfc824c1aed523321ca3ba6897c385b68e8cdf', 'posted');
INSERT INTO public.movements VALUES ('world-1', 'order-2', '[{"account":"platform:fees","currency":"EUR","minor":30},{"account":"wallet:ann","currency":"EUR","minor":-30}]', 'sess:world-1:2e232aef68d7d6a5-1', 2, 'e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d', 'posted');
INSERT INTO public.movements VALUES ('shop', 'sale-1', '[{"account":"wallet:bob","currency":"EUR","minor":80},{"account":"wallet:cy","currency":"EUR","minor":-80}]', 'sess:shop:2e232aef68d7d6a5-2', 1, 'bbf00be4d7dc3e6120b91aa76fab8be3691517571d24e0553a84bce717b8ae59', 'insufficient_funds');
INSERT INTO public.movements VALUES ('shop', 'sale-2', '[{"account":"wallet:ann","currency":"EUR","minor":-7},{"account":"wallet:bob","currency":"EUR","minor":7}]', 'sess:shop:2e232aef68d7d6a5-2', 2, 'bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805', 'posted');
INSERT INTO public.movements VALUES ('world-1', 'order-4', '[{"account":"wallet:ann","currency":"EUR","minor":-40},{"account":"wallet:cy","currency":"EUR","minor":40}]', 'sess:world-1:2e232aef68d7d6a5-3', 1, '404330c1d7af5f8acbcb487e10a0958b437172e49d2bcf1120e50af5a68af3e4', NULL);
INSERT INTO public.postings VALUES ('tx_in-1', '[{"account":"external:bank","currency":"EUR","minor":-1000},{"account":"wallet:ann","currency":"EUR","minor":1000}]', 0);
INSERT INTO public.postings VALUES ('tx_in-2', '[{"account":"external:bank","currency":"EUR","minor":-100},{"account":"wallet:cy","currency":"EUR","minor":100}]', 0);
INSERT INTO public.postings VALUES ('tx_too-much', '[{"account":"wallet:ann","currency":"EUR","minor":5},{"account":"wallet:bob","currency":"EUR","minor":-5}]', 1);
INSERT INTO public.postings VALUES ('net_sess:world-1:2e232aef68d7d6a5-1_c0', '[{"account":"wallet:ann","currency":"EUR","minor":-280},{"account":"platform:fees","currency":"EUR","minor":30},{"account":"wallet:bob","currency":"EUR","minor":250}]', 0);
INSERT INTO public.postings VALUES ('tx_out-1', '[{"account":"external:bank","currency":"EUR","minor":60},{"account":"wallet:cy","currency":"EUR","minor":-60}]', 0);
INSERT INTO public.postings VALUES ('mv_sess:shop:2e232aef68d7d6a5-2_2', '[{"account":"wallet:ann","currency":"EUR","minor":-7},{"account":"wallet:bob","currency":"EUR","minor":7}]', 0);
INSERT INTO public.sessions VALUES ('sess:world-1:2e232aef68d7d6a5-1', 'world-1', 'a', 'settled', NULL, 16, 1798228294401, 2, 'e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d', '{"mode":"netted","postings":1,"rejected":[],"journal_head":"e9548379b28eff03cb82f089d25e8be0a52d074a1cfba4ea5fde65e8287fe04d","netted":2}', 1);
INSERT INTO public.sessions VALUES ('sess:shop:2e232aef68d7d6a5-2', 'shop', 'a', 'settled', NULL, 16, 1798228294533, 2, 'bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805', '{"mode":"replayed","postings":1,"rejected":[{"key":"sale-1","reason":"insufficient_funds"}],"journal_head":"bc83021752a46a60e2971761e98f2cb6e0b6d459754b3b21c3b8975974226805","netted":1}', 1);
INSERT INTO public.sessions VALUES ('sess:world-1:2e232aef68d7d6a5-3', 'world-1', 'a', 'open', NULL, NULL, 1798228294663, 1, '404330c1d7af5f8acbcb487e10a0958b437172e49d2bcf1120e50af5a68af3e4', NULL, 1);
INSERT INTO public.swept VALUES (1, 0);
ALTER TABLE ONLY public._sqlx_migrations
    ADD CONSTRAINT _sqlx_migrations_pkey PRIMARY KEY (version);
ALTER TABLE ONLY public.accounts
    ADD CONSTRAINT accounts_pkey PRIMARY KEY (account, currency);
ALTER TABLE ONLY public.movements
    ADD CONSTRAINT movements_pkey PRIMARY KEY (scope, key);
ALTER TABLE ONLY public.postings
    ADD CONSTRAINT postings_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.sessions
    ADD CONSTRAINT sessions_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.swept
    ADD CONSTRAINT swept_pkey PRIMARY KEY (one);
CREATE UNIQUE INDEX movements_entry ON public.movements USING btree (session, seq);
CREATE UNIQUE INDEX sessions_open ON public.sessions USING btree (scope) WHERE (phase = 'open'::text);
CREATE INDEX sessions_turn ON public.sessions USING btree (turn) WHERE (phase <> 'settled'::text);
