/* packet_loss.c - see packet_loss.h. */
#include "core/assess/packet_loss.h"

/*
 * The score is a cumulative sum. It grows if more than one packet in ten is lost, and five losses in a row make a link
 * lossy. From then on one loss in twenty keeps it so, which prevents a finding that comes and goes.
 */
#define LOSS_WEIGHT 9
#define LOSS_WEIGHT_WHEN_LOSSY 19
#define SCORE_DOUBTFUL 27
#define SCORE_LOSSY 40
#define SCORE_MAX 60
#define PATIENCE_US INT64_C(4000000)
#define FORGOTTEN_US INT64_C(30000000)     /* a link without any answer for so long is down */
#define REPORT_COUNTS_US INT64_C(60000000) /* the reports of a lossy member are often late */
#define FULL_RATE_MIN 1000000              /* bytes per second: a few streams over a broken link move less */
#define USUAL_SAMPLES 120
#define FULL_LASTS_US INT64_C(90000000) /* a link counts as lossy for a while after its last loss */

static void link_meter_score(struct link_meter *meter, uint32_t delivered)
{
    if (meter->unanswered)
        meter->score += meter->state == LINK_LOSSY ? LOSS_WEIGHT_WHEN_LOSSY : LOSS_WEIGHT;
    else
        meter->score -= delivered < meter->score ? delivered : meter->score;
    if (meter->score > SCORE_MAX)
        meter->score = SCORE_MAX;
    if (meter->score >= SCORE_LOSSY || (meter->state == LINK_LOSSY && meter->score > 0))
        meter->state = LINK_LOSSY;
    else
        meter->state = meter->score >= SCORE_DOUBTFUL ? LINK_DOUBTFUL : LINK_SOUND;
}

void link_meter_observe(struct link_meter *meter, const struct cluster *cluster, struct link_counts counts,
                        int64_t now_us)
{
    /* A counter may step back, when a connection is tried again at another address. */
    const int32_t delivered = (int32_t)(counts.delivered - meter->counts.delivered);

    meter->unanswered = meter->unanswered || (int32_t)(counts.resent - meter->counts.resent) > 0;
    meter->counts = counts;
    if (delivered > 0) {
        link_meter_score(meter, (uint32_t)delivered);
        meter->unanswered = false;
        meter->answered_at_us = now_us;
    } else if (now_us - meter->answered_at_us > FORGOTTEN_US + assess_current_us(cluster)) {
        *meter = (struct link_meter){ .counts = counts };
    }
}

void traffic_meter_observe(struct traffic_meter *meter, const struct peer_report *self, uint64_t bytes, int64_t now_us)
{
    /* The counter steps back when an interface is removed. */
    const bool is_known = meter->bytes != 0 && bytes >= meter->bytes && now_us - meter->at_us >= 1000;
    const uint64_t rate = is_known ? (bytes - meter->bytes) / (uint64_t)((now_us - meter->at_us) / 1000) * 1000 : 0;

    meter->bytes = bytes;
    meter->at_us = now_us;
    if (rate >= FULL_RATE_MIN && rate >= 2 * meter->usual_rate)
        meter->full_at_us = now_us;
    else if (self->lossy_links == 0)
        meter->full_at_us = 0;
    if (is_known && self->lossy_links == 0)
        meter->usual_rate = (meter->usual_rate * (USUAL_SAMPLES - 1) + rate) / USUAL_SAMPLES;
}

bool traffic_meter_is_full(const struct traffic_meter *meter, const struct peer_report *self, int64_t now_us)
{
    const bool has_two_lossy = (self->lossy_links & (self->lossy_links - 1)) != 0;

    return has_two_lossy && meter->full_at_us != 0 && now_us - meter->full_at_us < FULL_LASTS_US;
}

/* Returns what a member says of its link to that node. */
static enum link_state packet_loss_read(const struct peer_report *peer, int32_t node_id)
{
    const struct reach *reach = peer->report && peer->age_us <= REPORT_COUNTS_US ? &peer->report->reach : NULL;

    for (uint32_t i = 0; reach && i < reach->count; i++)
        if (reach->rows[i].node_id == node_id)
            return reach->rows[i].link;
    return LINK_UNKNOWN;
}

/*
 * A member is the cause if at least two of its links are lossy, none is sound, and two other members have a sound link.
 * With a single lossy link, either end could be at fault. Without a sound one, the whole network could be. That
 * takes a while to show, because the links of the primary carry more packets, and so are found lossy first.
 */
void packet_loss_judge(const struct cluster *cluster, struct peer_report peers[MEMBERS_MAX],
                       int64_t since_us[MEMBERS_MAX], int64_t now_us)
{
    const int64_t patience_us = PATIENCE_US + 2 * assess_current_us(cluster);
    uint32_t lossy[MEMBERS_MAX] = { 0 };
    uint32_t has_sound_link = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        peers[i].lossy_links = 0;
        for (uint32_t other = 0; other < i; other++) {
            const enum link_state there = packet_loss_read(&peers[i], cluster->members[other].node_id);
            const enum link_state back = packet_loss_read(&peers[other], cluster->members[i].node_id);
            const enum link_state state = there > back ? there : back;
            lossy[i] += state == LINK_LOSSY;
            lossy[other] += state == LINK_LOSSY;
            if (state == LINK_SOUND)
                has_sound_link |= 1U << i | 1U << other;
            peers[i].lossy_links |= (uint32_t)(state >= LINK_DOUBTFUL) << other;
            peers[other].lossy_links |= (uint32_t)(state >= LINK_DOUBTFUL) << i;
        }
    }
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        if (lossy[i] < 2 || has_sound_link == 0 || has_sound_link >> i & 1)
            since_us[i] = 0;
        else if (since_us[i] == 0)
            since_us[i] = now_us;
        peers[i].loses_packets = since_us[i] != 0 && now_us - since_us[i] >= patience_us;
    }
}
