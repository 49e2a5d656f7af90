/*
 * catalog.h - what pg_database and pg_class of a copy say about a file. They are read from their own files, because
 * raftmgr's role may log in to one database only, and because the own copy has no server.
 */
#ifndef RAFTMGR_PG_COMPARE_CATALOG_H
#define RAFTMGR_PG_COMPARE_CATALOG_H

#include "core/data/data_loss.h"
#include "pg/compare/news.h"

struct catalog_row {
    enum relation_entry entry;
    char name[NAME_SIZE]; /* "": not known */
    uint32_t oid;
    uint32_t space; /* of a database: its default */
    char kind;      /* relkind; 0: not known */
    struct {
        uint32_t pages;
        float rows;
        uint32_t frozen_xid;
    } statistics;
};

struct catalogs {
    struct side *side;
    const struct news *news;
    bool has_databases;
    bool databases_are_whole;
    struct map databases;
    bool has_relations; /* those of one database */
    bool relations_are_whole;
    uint32_t database;
    struct map relations;
};

void catalogs_release(struct catalogs *catalog);
struct catalog_row catalogs_find_database(struct catalogs *catalog, uint32_t database);
struct catalog_row catalogs_find(struct catalogs *catalog, struct relation relation);

#endif
