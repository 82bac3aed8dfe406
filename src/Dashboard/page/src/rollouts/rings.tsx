// A rollout as a row of rings.
import { count, duration, moment } from '../format';
import { may, type OpenKeyspace } from '../keyspace';
import { regionsOf } from '../live';
import { Badge, type Tone } from '../look';
import { dueOf, type Readers, regionsOfRing, type Rollout, secondsUntil } from '../rollouts';
import { exceptionsOf, sentencesOf } from './served';

interface Stage {
    tone: Tone;
    label: string;

    /** The part of the circle that is drawn, from 0 to 1. */
    share: number;
}

/**
 * What the hub has done to a ring, unless its regions serve something else.
 * @param ring From 1.
 */
function stageOf(of: Rollout, ring: number): Stage {
    const stage = orderedStageOf(of, ring);
    const kinds = exceptionsOf(of, ring).map(one => one.serves);
    return kinds.includes('takenBack') ? { tone: 'failed', label: 'not taken back everywhere', share: 1 }
        : kinds.includes('old') ? { ...stage, tone: 'attention', label: `${stage.label}, not everywhere` }
        : (kinds.length > 0 || of.regions === null) && stage.tone === 'ok' ? { ...stage, tone: 'plain' } : stage;
}

function orderedStageOf(of: Rollout, ring: number): Stage {
    const { state: label, bakeSeconds } = of.rings[ring - 1]!;
    if (of.phase === 'held' && ring <= (of.cause?.ring ?? 0)) {
        return { tone: of.cause?.abortOrder ? 'attention' : 'failed', label: 'taken back', share: 1 };
    }

    if (ring > of.ring) {
        return { tone: 'plain', label, share: 0 };
    }

    if (of.phase === 'aborting' || of.phase === 'discarding') {
        return { tone: 'attention', label, share: 1 };
    }

    if (ring < of.ring || of.phase === 'finishing') {
        return { tone: of.doubts.some(one => one.ring === ring) ? 'attention' : 'ok', label, share: 1 };
    }

    if (of.isWaiting) {
        return { tone: 'attention', label, share: Number(of.needsApproval || of.needsDecision) };
    }

    const share = of.phase === 'baking' ? 1 - secondsUntil(of, ring + 1) / Math.max(1, bakeSeconds) : 0;
    return { tone: of.isInDoubt ? 'attention' : 'active', label, share };
}

const Dial = ({ ring, stage: { tone, label, share } }: { ring: number; stage: Stage }) => (
    <svg class={`dial ${tone}`} viewBox="0 0 40 40" role="img"
        aria-label={`Ring ${ring}: ${label}${tone === 'active' ? `, ${Math.round(100 * share)} %` : ''}`}>
        <circle cx="20" cy="20" r="17" />
        {share > 0 && <circle class="arc" cx="20" cy="20" r="17" pathLength={1} stroke-dasharray={`${share} 1`} />}
        <text x="20" y="25.5">{ring}</text>
    </svg>
);

export const SmallRings = ({ of }: { of: Rollout }) => (
    <ol class="ring-row small">
        {of.rings.map((ring, i) => (
            <li key={ring.keyspace} title={`${regionsOfRing(ring)}: ${stageOf(of, i + 1).label}`}>
                <Dial ring={i + 1} stage={stageOf(of, i + 1)} />
            </li>
        ))}
    </ol>
);

function timeOf(of: Rollout, ring: number): string {
    const { since, bakeSeconds } = of.rings[ring - 1]!;
    const isRunning = of.phase === 'baking' && !of.isWaiting;
    if (since === null) {
        return isRunning ? `Gets it ${dueOf(of, ring)}` : `Bakes for ${duration(bakeSeconds)}`;
    }

    return isRunning && ring === of.ring
        ? `${duration(bakeSeconds - secondsUntil(of, ring + 1))} of ${duration(bakeSeconds)}`
        : `Since ${moment(since)}`;
}

function healthOf(readers: Readers | null, keyspace: string): string {
    if (readers === null) {
        return '…';
    }

    const found = readers.counts.find(one => one.keyspace === keyspace);
    return found === undefined ? 'No readers' : `${count(found.healthy)} of ${count(found.all)} healthy now`;
}

export const Rings = ({ of, reach, readers }: { of: Rollout; reach: OpenKeyspace['reach']; readers: Readers | null }) => (
    <section class="card" aria-label="Rings">
        <ol class="ring-row">
            {of.rings.map((ring, i) => {
                const stage = stageOf(of, i + 1);
                const delayed = reach?.find(one => one.ring === i + 1)?.delayed ?? [];
                const exceptions = sentencesOf(exceptionsOf(of, i + 1));
                return (
                    <li key={ring.keyspace} class={stage.tone}>
                        <Dial ring={i + 1} stage={stage} />
                        <div>
                            <b>{regionsOfRing(ring)}</b>
                            <Badge tone={stage.tone}>{stage.label}</Badge>
                            <small>{timeOf(of, i + 1)}{of.approvedRing === i + 1 && ', then an approval'}</small>
                            {may('SeeCluster') && <small>{healthOf(readers, ring.keyspace)}</small>}
                            {exceptions.map(text => <span key={text} class="late">{text}</span>)}
                            {exceptions.length === 0 && delayed.length > 0 && <span class="late">Delayed in {regionsOf(delayed)}</span>}
                        </div>
                    </li>
                );
            })}
        </ol>
    </section>
);

export const Rules = ({ of }: { of: Rollout }) => (
    <details>
        <summary>When a change is taken back</summary>
        <p>
            A change is taken back if more than {of.toleratePercent} % of an application's instances fail in a region, or if one of its
            operations fails clearly more often than before.
            {of.isStrict && ' The plan is strict: a collapse of successful answers takes it back too.'}
            {of.isTimed && ' A ring without readers passes after its bake time.'}
        </p>
    </details>
);
