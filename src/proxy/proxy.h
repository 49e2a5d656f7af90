/* proxy.h - the running proxy as one value, and its turn: what it hears decides where its sessions go. */
#ifndef RAFTMGR_PROXY_PROXY_H
#define RAFTMGR_PROXY_PROXY_H

#include "proxy/calls.h"
#include "proxy/listeners.h"
#include "proxy/pooler.h"
#include "proxy/record.h"

struct proxy {
    uv_loop_t loop;
    struct proxy_config config;
    struct servers servers;
    struct calls calls;
    struct relay relay;
    struct listeners listeners;
    struct local_pooler pooler;
    struct record_keeper record;
    uv_timer_t timer;
    uint64_t period_ms;
    struct proxy_report report;
    uint64_t reported_ms, recorded_ms, listened_ms;
    int32_t primary;    /* as last logged */
    struct err unbound; /* why an address is not open */
};

/* The configuration must be loaded. parcel: what the last run has handed over, or -1. */
int proxy_open(struct proxy *proxy, int parcel, uint32_t capacity, struct err *err);

#endif
