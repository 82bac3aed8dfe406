// Copying a flag with its segments to another keyspace, after a view of the difference.
import { useState } from 'preact/hooks';
import { ask, query } from '../api';
import { fromBase64, idOfBase64, type KeyId } from '../bytes';
import type { Attempt } from '../data';
import { Difference } from '../diff';
import { GitNotice } from '../keys/git';
import { type Keyspace, type KeyspacePage, listKeyspaces, mayEdit } from '../keyspace';
import { useLoaded } from '../load';
import { Confirm, Failure } from '../parts';
import { go, to } from '../router';
import { plainKey, Shown, ShownKey } from '../shown';
import { useGuardedWrite } from './guarded';
import { Words } from './review';
import { type View, viewer } from './routes';

/** Keys and values are base64. */
interface Step {
    key: string;
    value: string;
    isChange: boolean;

    /** Of the target; null if it lacks the key. */
    entry: { revision: number; valueBase64: string; metadataBase64: string | null } | null;
    before: View | null;
    after: View;
}

const maxKeyspaces = 1_000;

async function listTargets(source: string, id: KeyId, stop: AbortSignal): Promise<Keyspace[]> {
    const all: Keyspace[] = [];
    let after: string | null = null;
    do {
        const page: KeyspacePage = await listKeyspaces('', after, stop);
        all.push(...page.keyspaces);
        after = page.next;
    } while (after !== null && all.length < maxKeyspaces);
    return all.filter(one => one.name !== source && !one.name.startsWith('quicksilver.') && mayEdit(one, id));
}

/** One transaction, on the condition that the target is as the user has seen it. */
const commit = (keyspace: string, steps: Step[], attempt: Attempt) => ask(`v1/${keyspace}${attempt.overridesGuard ? '?overrideGuard' : ''}`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json', 'Quicksilver-Operation': attempt.operation },
    body: JSON.stringify({
        conditions: steps.map(({ key, entry }) => ({ keyBase64: key, ...entry === null ? { absent: true } : { revision: entry.revision } })),
        mutations: steps.filter(step => step.isChange)
            .map(({ key, value, entry }) => ({ putBase64: key, valueBase64: value, metadataBase64: entry?.metadataBase64 ?? undefined })),
    }),
});

export function CopyToKeyspace({ keyspace, id, close }: { keyspace: Keyspace; id: KeyId; close: () => void }) {
    const targets = useLoaded(stop => listTargets(keyspace.name, id, stop), [keyspace.name, id]);
    const [name, setName] = useState('');
    const target = targets.value?.find(one => one.name === name);
    const plan = useLoaded<{ steps: Step[]; warnings: string[] } | null>(
        async stop => target ? query(`api/flags/${keyspace.source}/copy`, { name: plainKey(id), to: target.source, zone: viewer() }, stop) : null,
        [name]);
    const guarded = useGuardedWrite(`${name} was changed meanwhile, so nothing was copied. Check the differences again.`);
    const steps = plan.value?.steps ?? [];
    const copy = async () => {
        await guarded.run(attempt => commit(target?.source ?? name, steps, attempt), plan.again);
        go(to.flag(name, id));
    };
    return (
        <Confirm title={`Copy ${plainKey(id)} to another keyspace`} word="" isHarmless act={copy} close={close}
            action={guarded.overridesGuard ? 'Override the guard' : 'Copy it'} isReady={steps.some(step => step.isChange)}>
            <label>
                Keyspace
                <select aria-label="Keyspace" value={name} onChange={event => {
                    guarded.reset();
                    setName(event.currentTarget.value);
                }}>
                    <option value="">{targets.value?.length === 0 ? 'There is no other that you may change' : 'Choose one'}</option>
                    {targets.value?.map(one => <option key={one.name} value={one.name}>{one.name}</option>)}
                </select>
            </label>
            <Failure problem={targets.problem ?? plan.problem} />
            {steps.map(step => <CopiedKey key={step.key} step={step} />)}
            {plan.value?.warnings.map(warning => <p key={warning} class="notice attention"><Shown of={warning} /></p>)}
            {target?.isStaged && <p class="soft">Readers get the copy with a rollout.</p>}
        </Confirm>
    );
}

function CopiedKey({ step }: { step: Step }) {
    const name = <b><ShownKey id={idOfBase64(step.key)} /></b>;
    if (!step.isChange) {
        return <p>{name} is the same in both keyspaces.</p>;
    }

    return (
        <div>
            <p>{name} {step.before === null ? 'is created:' : 'changes from:'}</p>
            {step.before !== null && <><Words of={step.before} /><p>to:</p></>}
            <Words of={step.after} />
            <GitNotice metadata={step.entry?.metadataBase64} />
            <details>
                <summary>Difference in the definition</summary>
                <Difference old={step.entry && fromBase64(step.entry.valueBase64)} next={fromBase64(step.value)} />
            </details>
        </div>
    );
}
