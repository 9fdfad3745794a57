-- Under a publication, PostgreSQL refuses to update or delete in a table that has neither a primary key nor this setting.
ALTER TABLE ledger_losses REPLICA IDENTITY FULL;

-- The text that these bytes stand for in the database's encoding, or NULL if it cannot be converted to UTF-8 and back. A conversion
-- that fails outside of such a block is an error in the server's log.
CREATE OR REPLACE FUNCTION storable_text(encoded BYTEA) RETURNS TEXT LANGUAGE plpgsql AS $$
DECLARE
    utf8 BYTEA;
BEGIN
    utf8 := convert(encoded, getdatabaseencoding(), 'UTF8');
    RETURN convert_from(utf8, 'UTF8');
EXCEPTION WHEN untranslatable_character OR character_not_in_repertoire THEN
    RETURN NULL;
END
$$;
