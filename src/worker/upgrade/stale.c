/*
 * stale.c - what the old version has computed and stored, and the new one would compute otherwise.
 *
 * Such an index misses rows. So it is marked invalid in the candidate, before any client can use it, and CHORES
 * rebuilds it. PostgreSQL keeps writing to an invalid index, and keeps enforcing its constraint. Values in tables are
 * the application's, and only it can compute them again: they are a loss that the operator has to accept.
 *
 * docs/reference/major-upgrade.md has the table of changes on which STALE_SQL rests.
 */
#include "worker/upgrade/parts.h"

#include "base/text.h"

/* Each version from 18 on has newer tables of Unicode for the builtin provider, and each version for normalize(). */
#define UNICODE_SQL                                                                                                    \
    "source ~* 'normalize|unicode_assigned' OR builtin AND classes ~ 'citext'"                                         \
    " OR EXISTS (SELECT FROM regexp_matches(tree, ':inputcollid (\\d+)', 'g') m"                                       \
    "  JOIN pg_collation k ON k.oid = m[1]::oid, to_jsonb(k) l"                                                        \
    "  WHERE CASE collprovider WHEN 'd' THEN builtin WHEN 'b' THEN l->>'colllocale' <> 'C' END)"
/* In 18 and in 19, text search and pg_trgm ask the database's provider in more places, instead of the C library. */
#define PROVIDER_SQL "NOT libc AND passes && '{18,19}' AND concat(source, classes) ~ 'tsvector|tsquery|ts_lexize|trgm'"
/* The configuration "simple" has neither a stemmer nor the rules of unaccent. */
#define WORDS_SQL                                                                                                      \
    "(passes && '{14,15,18,19}' OR 17 = ANY (passes) AND EXISTS (SELECT FROM pg_extension WHERE extname = "            \
    "'unaccent'))"                                                                                                     \
    " AND replace(source, 'to_tsvector(''simple''', '') ~* 'tsvector|tsquery|ts_lexize|unaccent'"
#define OTHERS_SQL                                                                                                     \
    "19 = ANY (passes) AND (source ~* 'soundex|metaphone|difference\\(' OR classes ~ 'gist_+ltree_ops')"               \
    " OR 14 = ANY (passes) AND source ~ '\\\\[DW1-9]'"

/*
 * Follows a table `things` with the columns `expression` (as SQL), `tree` (as the catalog has it) and `classes` (the
 * names of operator classes). $1 and $2 are the two versions. `source` adds the user's functions that the expression
 * calls, because to_tsvector() and unaccent() are often wrapped in one.
 */
#define STALE_SQL                                                                                                      \
    " things, (SELECT coalesce(j->>'datlocprovider', 'c') = 'c' AS libc,"                                              \
    "  j->>'datlocprovider' = 'b' AND j->>'datlocale' <> 'C' AS builtin,"                                              \
    "  ARRAY(SELECT generate_series($1::int + 1, $2::int)) AS passes"                                                  \
    "  FROM pg_database d, to_jsonb(d) j WHERE datname = current_database()) facts,"                                   \
    " LATERAL (SELECT concat(expression, string_agg(pg_get_functiondef(p.oid), ' ')) AS source"                        \
    "  FROM regexp_matches(tree, 'funcid (\\d+)', 'g') m JOIN pg_proc p ON p.oid = m[1]::oid"                          \
    "  WHERE p.oid >= 16384 AND prokind = 'f') called"                                                                 \
    " WHERE (" UNICODE_SQL " OR " PROVIDER_SQL " OR " WORDS_SQL " OR " OTHERS_SQL ")"

/* What an interrupted REINDEX CONCURRENTLY leaves is dropped, and not rebuilt. */
static const char indexes_sql[] =
    "SELECT indexrelid::regclass, (SELECT oid FROM pg_database WHERE datname = current_database()) || '-' || "
    "indexrelid,"
    " indisexclusion, pg_relation_size(indexrelid), indisvalid, indisunique, indexrelid"
    " FROM (SELECT i.*, concat(pg_get_expr(indexprs, indrelid), ' ', pg_get_expr(indpred, indrelid)) AS expression,"
    "  concat(indexprs, indpred) AS tree,"
    "  (SELECT string_agg(opcname, ' ') FROM pg_opclass o WHERE o.oid = ANY (indclass) AND o.oid >= 16384) AS classes"
    "  FROM pg_index i JOIN pg_class c ON c.oid = indexrelid WHERE indexrelid >= 16384 AND relkind = 'i'"
    "  AND relpersistence <> 't' AND indisready AND (indisvalid OR relname !~ '_cc(new|old)[0-9]*$'))" STALE_SQL
    " ORDER BY NOT (indisunique OR indisexclusion), 1";

/* Nothing tells how a plain tsvector column was filled. Partitions are named by their table. */
static const char values_sql[] =
    "SELECT DISTINCT format('%I.%s', current_database(), name) FROM ("
    " SELECT format('%s.%I', coalesce(pg_partition_root(c.oid), c.oid::regclass), attname) AS name,"
    "  coalesce(pg_get_expr(adbin, adrelid), 'tsvector') AS expression, concat(adbin) AS tree, '' AS classes"
    "  FROM pg_attribute a JOIN pg_class c ON c.oid = attrelid JOIN pg_type t ON t.oid = atttypid"
    "  LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum) AND attgenerated = 's'"
    "  WHERE attrelid >= 16384 AND CASE WHEN relkind IN ('r', 'm') AND relpersistence = 'p' AND NOT attisdropped"
    "   AND (attgenerated = 's' OR 'tsvector'::regtype IN (atttypid, typbasetype, typelem))"
    "   THEN pg_relation_size(c.oid) > 0 END"
    " UNION ALL SELECT format('%s (its partition key)', partrelid::regclass), pg_get_expr(partexprs, partrelid),"
    "  partexprs::text, '' FROM pg_partitioned_table WHERE partexprs IS NOT NULL)" STALE_SQL " ORDER BY 1";

#define REFUSED "could not list what the new version computes differently"

PGresult *stale_list_indexes(PGconn *database, unsigned from, unsigned to, struct err *err)
{
    const struct label versions[] = { label_of("%u", from), label_of("%u", to) };
    const char *const values[] = { versions[0].text, versions[1].text };

    return client_query(database, indexes_sql, 2, values, REFUSED, err);
}

const char *stale_sql(const struct upgrade *upgrade)
{
    static char sql[sizeof indexes_sql + sizeof values_sql + TEXT_SIZE];
    const struct label versions = label_of("(%u, %u)", upgrade->old_major, upgrade->places.major);

    (void)text_print(sql, sizeof sql,
                     "PREPARE indexes AS %s; PREPARE stored AS %s; EXECUTE indexes%s; EXECUTE stored%s", indexes_sql,
                     values_sql, versions.text, versions.text);
    return sql;
}

/* pg_upgrade leaves out an index that is invalid already. */
int stale_take(struct stale *stale, PGconn *database, struct err *err)
{
    AUTO_ROWS indexes = login_take_rows(database, REFUSED, err);
    AUTO_ROWS values = indexes ? login_take_rows(database, REFUSED, err) : NULL;

    for (int i = 0; i < PQntuples(indexes); i++)
        if (value_is_true(indexes, i, STALE_IS_VALID))
            names_add(value_is_true(indexes, i, STALE_IS_UNIQUE) ? &stale->unique : &stale->indexes,
                      path_of("%s.%s", PQdb(database), PQgetvalue(indexes, i, STALE_NAME)).text);
    for (int i = 0; i < PQntuples(values); i++)
        names_add(&stale->values, PQgetvalue(values, i, 0));
    return values ? 0 : -ERR_DB_QUERY;
}

void stale_judge(struct upgrade *upgrade, const struct stale *stale)
{
    bool tells = upgrade->work->order.task == WORK_CHECK;

    upgrade->has_stale_indexes = stale->indexes.text[0] || stale->unique.text[0];
    if (tells && stale->indexes.text[0])
        work_note(upgrade->work,
                  "The new version computes these indexes differently. They are rebuilt afterwards, and queries do "
                  "without them until then: %s",
                  stale->indexes.text);
    if (tells && stale->unique.text[0])
        work_note(upgrade->work,
                  "These unique indexes are rebuilt first. Until then, an ON CONFLICT clause that needs one of them "
                  "fails: %s",
                  stale->unique.text);
    differences_tell(upgrade, LOSS_STORED_VALUES,
                     "stored values differ from what the new version computes, so searches can miss rows",
                     &stale->values, "plan to compute them again afterwards");
}

/* Only the new catalog changes. The files of the tables are shared with the old data, and must stay as they are. */
static int stale_disable_in(void *ctx, PGconn *database, struct err *err)
{
    const struct upgrade *upgrade = ctx;
    AUTO_ROWS rows = stale_list_indexes(database, upgrade->old_major, upgrade->places.major, err);

    for (int i = 0; i < PQntuples(rows); i++) {
        const char *oid = PQgetvalue(rows, i, STALE_OID);
        AUTO_ROWS done = client_query(database, "UPDATE pg_index SET indisvalid = false WHERE indexrelid = $1", 1, &oid,
                                      "could not mark an index as invalid", err);
        if (!done)
            return -ERR_DB_QUERY;
    }
    return rows ? 0 : -ERR_DB_QUERY;
}

int stale_disable_indexes(struct upgrade *upgrade, struct err *err)
{
    struct local_login fresh;

    if (!upgrade->has_stale_indexes)
        return 0;
    work_progress("marking the stale indexes");
    int failed = private_start(upgrade, PRIVATE_NEW, &fresh, err);
    if (failed)
        return failed;
    failed = login_visit_databases(&fresh, stale_disable_in, upgrade, err);
    int running = private_stop(upgrade, PRIVATE_NEW, failed ? NULL : err);
    return failed ? failed : running;
}
