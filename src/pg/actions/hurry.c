/* hurry.c - see hurry.h. A server that shuts down takes no connection, so all of this is read from /proc. */
#include "pg/actions/hurry.h"

#include <signal.h>

#include "base/clock.h"
#include "base/text.h"
#include "base/text_list.h"
#include "pg/connections/family.h"
#include "pg/connections/postmaster.h"
#include "pg/files/drained.h"
#include "pg/files/wal.h"

#define FIRST_LOOK_US INT64_C(100000) /* most shutdowns are over by then */
#define REST_FACTOR 4                 /* a host with very many processes is looked at less often */
#define PROGRAM_LOOKS 4               /* so often a program gets SIGTERM, before SIGKILL */

static enum holder_kind hurry_kind_of_known(const struct walsender_status *sender, const struct pg_action *what,
                                            const struct pg_status *status)
{
    if (sender->slot_node > 0)
        return what->hands_over && strcmp(sender->slot, what->slots[0]) == 0 ? HOLDER_TARGET : HOLDER_STANDBY;
    for (uint32_t i = 0; i < status->wal.slot_count; i++)
        if (status->wal.slots[i].kind == SLOT_LOGICAL && strcmp(status->wal.slots[i].name, sender->slot) == 0)
            return HOLDER_DECODER;
    return HOLDER_CLIENT;
}

void hurry_begin(struct hurry *hurry, const char *data_directory, const struct pg_action *what,
                 const struct pg_status *status)
{
    *hurry = (struct hurry){
        .data_directory = data_directory,
        .ahead = what->kind == ACT_CHECKPOINT,
        .stop = { .planned = what->planned, .clients_wait = what->clients_wait, .decoders_us = what->decoders_us },
        .sender_count = status ? status->walsender_count : 0,
        .other_senders = what->hands_over ? HOLDER_TARGET : HOLDER_STANDBY,
    };
    hurry->phase_at_us = hurry->ended_at_us = clock_boot_us();
    if (what->kind == ACT_PROMOTE)
        hurry->stop.phase = STOP_RECOVERY;
    else
        hurry->look_at_us = hurry->phase_at_us + FIRST_LOOK_US;
    for (uint32_t i = 0; status && i < hurry->sender_count; i++) {
        hurry->senders[i] = status->walsenders[i];
        hurry->sender_kinds[i] = hurry_kind_of_known(&status->walsenders[i], what, status);
        if (hurry->sender_kinds[i] == HOLDER_TARGET && kill(hurry->senders[i].pid, 0) == 0)
            hurry->other_senders = HOLDER_STANDBY;
    }
}

void hurry_watch_decoders(struct hurry *hurry, struct buf *decoders)
{
    hurry->decoders = (void *)decoders->bytes;
    hurry->decoder_count = decoders->length / sizeof *hurry->decoders;
    for (size_t i = 0; i < hurry->decoder_count; i++)
        hurry->decoders[i].drains = hurry->decoders[i].drains && kill(hurry->decoders[i].pid, 0) == 0;
}

static struct decoder *hurry_find_decoder(const struct hurry *hurry, pid_t pid)
{
    for (size_t i = 0; i < hurry->decoder_count; i++)
        if (hurry->decoders[i].pid == pid)
            return &hurry->decoders[i];
    return NULL;
}

static const struct walsender_status *hurry_find_sender(const struct hurry *hurry, pid_t pid)
{
    for (uint32_t i = 0; i < hurry->sender_count; i++)
        if (hurry->senders[i].pid == pid)
            return &hurry->senders[i];
    return NULL;
}

static enum holder_kind hurry_kind(const struct hurry *hurry, const struct relative *process)
{
    static const char *const helpers[] = { ": logger", ": syslogger", ": stats collector", ": io worker" };
    const struct walsender_status *sender = hurry_find_sender(hurry, process->pid);

    if (strncmp(process->title, "postgres: ", strlen("postgres: ")) != 0)
        return HOLDER_HELPER; /* the postmaster, or a connection that it refuses */
    if (strstr(process->title, ": walsender ") && hurry_find_decoder(hurry, process->pid))
        return HOLDER_DECODER;
    if (strstr(process->title, ": walsender "))
        return sender                                         ? hurry->sender_kinds[sender - hurry->senders]
               : strstr(process->title, " START_REPLICATION") ? HOLDER_DECODER /* a physical one says "streaming" */
                                                              : hurry->other_senders;
    if (postmaster_title_is_session(process->title))
        return HOLDER_SESSION;
    for (size_t i = 0; i < ARRAY_LEN(helpers); i++)
        if (strstr(process->title, helpers[i]))
            return HOLDER_HELPER;
    if (hurry->stop.phase == STOP_RECOVERY && strstr(process->title, ": background writer"))
        return HOLDER_HELPER;
    if (strstr(process->title, ": walsummarizer"))
        return HOLDER_SUMMARIZER;
    if (strstr(process->title, ": checkpointer"))
        return HOLDER_CHECKPOINTER;
    return strstr(process->title, ": archiver") ? HOLDER_ARCHIVER : HOLDER_SESSION;
}

static enum stop_phase hurry_find_phase(const struct hurry *hurry, const struct family *family)
{
    struct control control = { 0 };
    bool writes = false; /* it finishes an earlier checkpoint, or a restartpoint */

    if (hurry->ahead)
        return STOP_AHEAD;
    if (hurry->stop.phase == STOP_RECOVERY)
        return STOP_RECOVERY;
    for (size_t i = 0; i < family->count; i++) {
        enum holder_kind kind = hurry_kind(hurry, &family->list[i]);
        if (kind == HOLDER_SESSION || kind == HOLDER_SUMMARIZER)
            return STOP_SESSIONS;
        writes = writes || (kind == HOLDER_CHECKPOINTER && family->list[i].state == 'D');
    }
    if (control_read(hurry->data_directory, &control, NULL) < 0)
        return hurry->stop.phase;
    if (control.state == CONTROL_SHUT_DOWN || control.state == CONTROL_SHUT_DOWN_IN_RECOVERY)
        return STOP_LAST;
    return writes || control.state == CONTROL_SHUTTING_DOWN ? STOP_CHECKPOINT : STOP_SENDERS;
}

static bool hurry_is_startup(const struct relative *process)
{
    return strstr(process->title, ": startup") && !postmaster_title_is_session(process->title);
}

static void hurry_note_progress(struct hurry *hurry, const struct family *family, int64_t now_us)
{
    enum stop_phase phase = hurry_find_phase(hurry, family);
    size_t count = 0;

    hurry->stop.startup_sleeps = false;
    for (const struct relative *process = family->list; process < family->list + family->count; process++) {
        count += hurry_kind(hurry, process) != HOLDER_HELPER;
        if (hurry_is_startup(process))
            hurry->stop.startup_sleeps = process->state == 'S' && process->program_us == 0;
    }
    /* The first look does not know when its phase began. */
    if (phase != hurry->stop.phase && hurry->process_count > 0)
        hurry->phase_at_us = hurry->ended_at_us = now_us;
    if (count < hurry->process_count)
        hurry->ended_at_us = now_us;
    hurry->process_count = count;
    hurry->stop.phase = phase;
    hurry->stop.phase_us = now_us - hurry->phase_at_us;
    hurry->stop.quiet_us = now_us - hurry->ended_at_us;
}

/* If there is no more room, the last place serves all further processes. */
static struct hurry_known *hurry_remember(struct hurry *hurry, const struct relative *process, int64_t now_us)
{
    struct hurry_known *known = hurry->known;
    uint32_t title = 0;

    while (known < hurry->known + hurry->known_count && known->pid != process->pid)
        known++;
    if (known == hurry->known + HURRY_KNOWN_MAX)
        known--;
    else if (known == hurry->known + hurry->known_count)
        hurry->known[hurry->known_count++].pid = process->pid;
    for (const char *at = process->title; *at; at++)
        title = title * 31 + (unsigned char)*at;
    if (title != known->title)
        known->changed_at_us = now_us;
    known->title = title;
    return known;
}

static void hurry_describe(const struct hurry *hurry, const struct relative *process, enum holder_remedy remedy,
                           char ret_text[HURRY_NAME_SIZE])
{
    const struct walsender_status *sender = hurry_find_sender(hurry, process->pid);
    enum holder_kind kind = hurry_kind(hurry, process);
    const char *title = strstr(process->title, ": ");
    bool by_program = process->program_us > 0 && remedy != REMEDY_CONTINUE;

    if (sender)
        (void)text_print(ret_text, HURRY_NAME_SIZE, "the replication client \"%s\" on %s (process %d, %s%s)",
                         sender->name, sender->address[0] ? sender->address : "this host", (int)process->pid,
                         sender->slot[0] ? "slot " : "no slot", sender->slot);
    else if (by_program && (kind == HOLDER_ARCHIVER || kind == HOLDER_CHECKPOINTER))
        (void)text_copy(ret_text, HURRY_NAME_SIZE,
                        kind == HOLDER_ARCHIVER ? "archive_command" : "archive_cleanup_command");
    else
        (void)text_print(ret_text, HURRY_NAME_SIZE, "%sprocess %d (%s)", by_program ? "the program of " : "",
                         (int)process->pid, title ? title + 2 : "postgres");
}

static void hurry_carry_out(struct hurry *hurry, const struct family *family, const struct relative *process,
                            struct hurry_known *known, enum holder_remedy remedy)
{
    struct decoder *decoder = hurry_find_decoder(hurry, process->pid);

    if (decoder && remedy != REMEDY_CONTINUE)
        decoder->drains = false;
    if (!known->name[0])
        hurry_describe(hurry, process, remedy, known->name);
    if (known->remedy != REMEDY_CONTINUE || remedy == REMEDY_GIVE_UP)
        known->remedy = remedy;
    if (remedy == REMEDY_CONTINUE || remedy == REMEDY_END || remedy == REMEDY_END_BOTH)
        (void)kill(process->pid, remedy == REMEDY_CONTINUE ? SIGCONT : SIGTERM);
    if (remedy == REMEDY_END_PROGRAMS || remedy == REMEDY_END_BOTH)
        family_signal_programs(family, process->pid, known->programs_told++ < PROGRAM_LOOKS ? SIGTERM : SIGKILL);
}

static void hurry_look_at(struct hurry *hurry, const struct family *family, const struct relative *process,
                          int64_t now_us)
{
    struct stop_holder holder = { hurry_kind(hurry, process), process->state, .program_us = process->program_us };

    if (holder.kind == HOLDER_DECODER)
        hurry->decoder_at_us = now_us;
    if (holder.kind == HOLDER_STANDBY)
        holder.still_us = now_us - hurry_remember(hurry, process, now_us)->changed_at_us;
    if (holder.kind == HOLDER_STANDBY || holder.kind == HOLDER_CLIENT || holder.kind == HOLDER_DECODER)
        holder.congested = family_waits_to_send(process->pid);
    enum holder_remedy remedy = holder_decide(&holder, &hurry->stop);
    if (remedy != REMEDY_WAIT)
        hurry_carry_out(hurry, family, process, hurry_remember(hurry, process, now_us), remedy);
    hurry->hopeless = hurry->hopeless || remedy == REMEDY_GIVE_UP;
}

/* The cause of a crash comes first, since a long list is cut. */
static void hurry_list(const struct hurry *hurry, char *names)
{
    names[0] = '\0';
    for (size_t at = 0; at < 2 * hurry->known_count; at++) {
        const struct hurry_known *known = &hurry->known[at % hurry->known_count];
        bool hopeless = known->remedy == REMEDY_GIVE_UP;
        const char *done = known->remedy == REMEDY_CONTINUE ? "was suspended, and got SIGCONT" : "was ended";
        if (known->remedy != REMEDY_WAIT && hopeless == (at < hurry->known_count))
            text_list_join(names, HOLDERS_TEXT_SIZE, "; ", "%s %s", known->name,
                           hopeless ? "did not end, so the shutdown became an immediate one" : done);
    }
}

bool hurry_turn(struct hurry *hurry, pid_t postmaster, char ret_names[HOLDERS_TEXT_SIZE])
{
    int64_t now_us = clock_boot_us();
    AUTO(family) family = { 0 };

    if (postmaster <= 0 || now_us < hurry->look_at_us)
        return true;
    family_read(&family, postmaster);
    hurry_note_progress(hurry, &family, now_us);
    /* The two processes that carry a promotion out do not hold it up. If they hang, another node is elected. */
    for (const struct relative *process = family.list; process < family.list + family.count; process++)
        if (hurry->stop.phase != STOP_RECOVERY || (process->pid != postmaster && !hurry_is_startup(process)))
            hurry_look_at(hurry, &family, process, now_us);
    hurry_list(hurry, ret_names);
    int64_t rest_us = (clock_boot_us() - now_us) * REST_FACTOR;
    hurry->look_at_us = now_us + (rest_us > HURRY_EVERY_MS * INT64_C(1000) ? rest_us : HURRY_EVERY_MS * INT64_C(1000));
    return !hurry->hopeless;
}

void hurry_note_drained(const struct hurry *hurry, const char *state_directory, struct lsn end, int64_t begun_us)
{
    AUTO(drained) drained = { .end = end, .took_us = hurry->decoder_at_us ? hurry->decoder_at_us - begun_us : 0 };

    buf_init(&drained.slots, DRAINED_BYTES_MAX);
    for (size_t i = 0; i < hurry->decoder_count; i++)
        if (hurry->decoders[i].drains)
            buf_print(&drained.slots, ",%s", hurry->decoders[i].slot);
    buf_put_u8(&drained.slots, 0);
    drained_write(state_directory, &drained);
}
