// The first page of a person who may not see the cluster: it leads on to what they work with.
import { useEffect } from 'preact/hooks';
import { listKeyspaces, may } from '../keyspace';
import { useLoaded } from '../load';
import { Failure } from '../parts';
import { go, to } from '../router';

export function HomePage() {
    const { value, problem } = useLoaded(stop => listKeyspaces('', null, stop), [], 5);
    useEffect(() => {
        // The person may have gone elsewhere meanwhile.
        if (value !== null && /^#?\/?$/.test(location.hash)) {
            const own = value.keyspaces.filter(one => one.readable.length > 0 && !one.name.startsWith('quicksilver.'));
            const flags = own.filter(one => one.hasFlags);
            go(flags.length === 1 ? to.flags(flags[0]!.name) : flags.length > 1 ? '#/flags'
                : own.length === 0 && may('ReadAudit') ? '#/audit' : '#/keyspaces', true);
        }
    }, [value]);
    return <main><Failure problem={problem} />{problem === null && <p class="none">Reading …</p>}</main>;
}

export const NotPermittedPage = () => (
    <main>
        <h1>You have no right to this page</h1>
        <p>An administrator can give you the right. <a href="#/">Go to your first page</a></p>
    </main>
);
