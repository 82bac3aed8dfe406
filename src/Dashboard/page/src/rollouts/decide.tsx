// The orders for a running rollout. Each dialog shows the change and the evidence that its order is about.
import { post } from '../api';
import { idOfBase64 } from '../bytes';
import { Parts } from '../changes';
import { count, duration } from '../format';
import { Command, Confirm } from '../parts';
import { type Differences, type Readers, type Rollout, secondsUntil, type StepOrder } from '../rollouts';
import { Shown, ShownKey } from '../shown';
import { Written } from './pending';
import { exceptionsIn } from './served';

const maxKeys = 5;
const maxReaders = 5;

interface Words {
    button: string;
    action: string;
    title: (of: Rollout) => string;
    text: (of: Rollout) => string;
    command: (of: Rollout) => string;
}

const goesOn = (of: Rollout) => `The change ${of.ring < of.rings.length ? `goes to ring ${of.ring + 1}` : 'becomes the stable copy'} now`;
const named = (verb: string) => (of: Rollout) => `qs rollout ${verb} ${of.name} --change ${of.change}`;
const approvalOf = (of: Rollout) => of.approvedRing === of.ring ? ' This also takes the place of the approval of this ring.' : '';

export const stepOrders: Record<StepOrder, Words> = {
    'abort': {
        button: 'Abort', action: 'Take the change back', title: of => `Abort the rollout of ${of.name}`, command: of => `qs rollout abort ${of.name}`,
        text: () => 'All rings get the stable copy again. The change stays saved, and no rollout starts until you discard it or resume.',
    },
    'approve': {
        button: 'Approve', action: 'Approve the change', title: of => `Approve change ${of.change} of ${of.name}`, command: named('next'),
        text: of => `Ring ${of.ring} has passed its bake. ${goesOn(of)}.`,
    },
    'skip': {
        button: 'Skip the bake', action: 'Skip it, and keep the doubt', title: of => `Skip the bake of ring ${of.ring} of ${of.name}`,
        command: of => `${named('next')(of)} --skip-bake`,
        text: of => `${goesOn(of)}, whatever its readers report. The skip stays in its result as a doubt.${approvalOf(of)}`,
    },
    'accept-doubts': {
        button: 'Accept the doubts', action: 'Let the change pass', title: of => `Let change ${of.change} of ${of.name} pass with its doubts`,
        command: named('accept'),
        text: of => `${goesOn(of)}, and the doubts stay in its result. The operations that they name will not stop this change again, `
            + `unless their failures rise.${approvalOf(of)}`,
    },
    'accept-collapse': {
        button: 'Accept the effects', action: 'Accept it for this change', title: of => `Accept the effects of change ${of.change} of ${of.name}`,
        command: named('accept'),
        text: of => `This one change is not stopped for callers that it turns away, or for new exceptions, and ring ${of.ring} starts its bake again. `
            + 'Failed requests still stop it, and what you accept stays in its result as a doubt.',
    },
};

interface StepProps {
    order: StepOrder;

    /** As the user saw it: the hub rejects the order if the rollout has moved on. */
    of: Rollout;

    /** Null while it is read, and a text if it cannot be shown. */
    change: Differences | string | null;
    readers: Readers | null;
    done: () => void;
    close: () => void;
}

export function StepDialog({ order, of, change, readers, done, close }: StepProps) {
    const words = stepOrders[order];
    const act = () => post(`api/orders/${of.name}/${order}`, { confirm: of.name, step: of.step ?? '' }).finally(done);
    return (
        <Confirm title={words.title(of)} word={of.name} action={words.action} isReady={order === 'abort' || change !== null}
            isHarmless={order === 'approve'} act={act} close={close}>
            <p>{words.text(of)}</p>
            {order !== 'abort' && (
                <div class="decision">
                    <h3>The change</h3>
                    {change === null || typeof change === 'string' ? <p class="none">{change ?? 'Comparing …'}</p> : <Keys of={change} />}
                    <Evidence of={of} readers={readers} isSkip={order === 'skip'} />
                </div>
            )}
            <p>The same as <Command line={words.command(of)} /></p>
        </Confirm>
    );
}

function Keys({ of }: { of: Differences }) {
    const keys = of.differences.filter(one => one.hasStarted);
    return (
        <>
            {keys.length === 0 && <p class="none">None of the keys that this page lists is in the change.</p>}
            {keys.slice(0, maxKeys).map(one => (
                <div key={one.key}>
                    <p><code><ShownKey id={idOfBase64(one.key)} /></code> {one.words.verb} <Written of={one} /></p>
                    <Parts of={one.words} />
                </div>
            ))}
            {(keys.length > maxKeys || of.hasMore) && <p class="soft">and {of.hasMore ? 'possibly' : count(keys.length - maxKeys)} more</p>}
        </>
    );
}

function Evidence({ of, readers, isSkip }: { of: Rollout; readers: Readers | null; isSkip: boolean }) {
    const { bakeSeconds } = of.rings[of.ring - 1]!;
    const reached = of.rings.slice(0, of.ring).map(ring => ring.keyspace);
    const failing = readers?.instances.filter(one => one.health !== 'healthy' && reached.includes(one.keyspace)) ?? [];
    const bake = of.isWaiting ? `${of.text[0]!.toUpperCase()}${of.text.slice(1)}.`
        : `Ring ${of.ring} has baked for at most ${duration(bakeSeconds - secondsUntil(of, of.ring + 1))} of ${duration(bakeSeconds)}.`;
    const lines = [
        ...isSkip ? [bake] : [],
        ...of.operations.filter(one => one.isWorse).map(({ operation, application, verdict, withChange, before, isException }) =>
            `${operation || 'All requests'} in ${application}: ${verdict}. ${count(withChange.failed)} of ${count(withChange.total)} `
                + `${isException ? 'reports had it' : 'failed'} with the change, and ${count(before.failed)} of ${count(before.total)} before.`),
        ...of.doubts.map(one => one.text),
        ...failing.slice(0, maxReaders).map(one => `${one.name} in region ${one.region} is ${one.health}${one.problem ? `: ${one.problem}` : '.'}`),
        ...failing.length > maxReaders ? [`${count(failing.length - maxReaders)} more instances are not healthy.`] : [],
        ...of.operations.length === 0 ? [`No request has tested the change in ring ${of.ring}.`] : [],
        ...exceptionsIn(of),
    ];
    return lines.length === 0 ? null : <><h3>The evidence</h3><ul>{lines.map(line => <li key={line}><Shown of={line} /></li>)}</ul></>;
}
