// Deleting a flag or a segment, and the flags that a segment affects.
import { useState } from 'preact/hooks';
import { query } from '../api';
import { idOfText, type KeyId } from '../bytes';
import { type Entry, write } from '../data';
import { GitNotice } from '../keys/git';
import type { OpenKeyspace } from '../keyspace';
import { useLoaded } from '../load';
import { Confirm, Failure } from '../parts';
import { to } from '../router';
import { plainKey, Shown } from '../shown';
import { useGuardedWrite } from './guarded';
import { Words } from './review';
import { shortName, type View } from './routes';

interface Use {
    flags: string[];
    isComplete: boolean;
}

/** Nothing uses a flag. */
export const useSegmentUse = (keyspace: OpenKeyspace, id: KeyId, isSegment: boolean) => useLoaded<Use>(
    async stop => isSegment ? query(`api/flags/${keyspace.source}/use`, { segment: plainKey(id) }, stop) : { flags: [], isComplete: true },
    [keyspace.source, id, isSegment]);

export const UsedBy = ({ keyspace, use }: { keyspace: string; use: Use }) => (
    <p>
        {use.flags.length === 0 ? 'No flag uses this segment' : 'This segment is used by '}
        {use.flags.map((flag, i) => <span key={flag}>{i > 0 && ', '}<a href={to.flag(keyspace, idOfText(flag))}><Shown of={flag} /></a></span>)}
        {use.isComplete ? '.' : ', as far as the keyspace could be searched.'}
    </p>
);

interface DeleteProps {
    keyspace: OpenKeyspace;
    id: KeyId;
    entry: Entry;
    view: View;
    refresh: () => void;
    close: () => void;
}

export function DeleteFlag({ keyspace, id, entry, view, refresh, close }: DeleteProps) {
    const kind = view.isSegment ? 'segment' : 'flag';
    const [seen] = useState(entry);
    const use = useSegmentUse(keyspace, id, view.isSegment);
    const guarded = useGuardedWrite(`The ${kind} was changed meanwhile, and was not deleted. Close this dialog to see the change.`);
    const isUsed = use.value !== null && use.value.flags.length > 0;
    const remove = () => guarded.run(attempt => write(keyspace.source, id, null, seen, attempt), refresh).then(refresh);
    return (
        <Confirm title={`Delete ${plainKey(id)}?`} word={isUsed ? shortName(plainKey(id)) : ''} act={remove} close={close}
            action={guarded.overridesGuard ? 'Override the guard' : `Delete the ${kind}`} isReady={use.value !== null}>
            <Words of={view} />
            <GitNotice metadata={seen.metadata} isDeleting />
            {!view.isSegment && <p>Applications that still ask for this flag get their own default. Its segments stay.</p>}
            {view.isSegment && use.value !== null && <UsedBy keyspace={keyspace.name} use={use.value} />}
            {isUsed && <p class="notice attention">A flag that targets it loses its members. A flag that excludes it is then off for everybody.</p>}
            <Failure problem={use.problem} />
            <p class="soft">{keyspace.isStaged && 'Readers lose it with a rollout. '}You can restore it from its history.</p>
        </Confirm>
    );
}
