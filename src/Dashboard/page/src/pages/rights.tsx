// Who has which rights, and how each principal proves who it is.
import { useState } from 'preact/hooks';
import { get } from '../api';
import { count, many } from '../format';
import { useLoaded } from '../load';
import { Command, Failure } from '../parts';
import { Shown } from '../shown';

interface Principal {
    name: string;
    /** With those of its roles. */
    rights: string[];
    roles: string[];
    keys: number;
    secrets: number;
    rules: string[];
    expires: number | null;
}

interface Rights {
    principals: Principal[];
    issuers: { name: string; url: string; audiences: string[]; regions: string[] }[];
}

const maxRows = 200;

const Lines = ({ of, none }: { of: string[]; none: string }) =>
    of.length === 0 ? <>{none}</> : <>{of.map((line, i) => <div key={i}><Shown of={line} /></div>)}</>;

const proofsOf = (one: Principal): string[] => [
    ...one.rules.map(rule => `token of ${rule}`),
    ...one.keys > 0 ? [many(one.keys, 'key')] : [],
    ...one.secrets > 0 ? [many(one.secrets, 'static secret')] : [],
];

export function RightsPage() {
    const { value, problem } = useLoaded(stop => get<Rights>('api/access', stop), [], 10);
    const [find, setFind] = useState('');
    const has = (one: Principal) => [one.name, ...one.rights, ...one.roles, ...one.rules].some(text => text.includes(find.trim()));
    const found = value?.principals.filter(has) ?? [];
    return (
        <main>
            <h1>Rights</h1>
            <Failure problem={problem} />
            <div class="bar">
                <input type="search" aria-label="Find" placeholder="Principal, right or role" value={find}
                    onInput={event => setFind(event.currentTarget.value)} />
                <span class="grow" />
                <Command line="qs access list" />
            </div>
            {value !== null && (found.length === 0 ? <p class="none">No principal.</p> : <Principals of={found.slice(0, maxRows)} />)}
            {found.length > maxRows && <p>These are the first {count(maxRows)} of {count(found.length)}.</p>}
            {value !== null && value.issuers.length > 0 && <Issuers of={value.issuers} />}
            <p class="soft">Certificates are not listed. A limited certificate has the rights of its principal, and any other has all rights.</p>
        </main>
    );
}

const Principals = ({ of }: { of: Principal[] }) => (
    <table class="principals">
        <thead><tr><th>Principal</th><th>Rights</th><th>Signs in with</th><th class="more">Roles</th></tr></thead>
        <tbody>
            {of.map(one => (
                <tr key={one.name}>
                    <th scope="row" class="long">
                        {one.name}{one.expires !== null && <small> until {new Date(one.expires).toLocaleString('en-GB')}</small>}
                    </th>
                    <td class="long"><Lines of={one.rights} none="none" /></td>
                    <td class="long"><Lines of={proofsOf(one)} none="nothing" /></td>
                    <td class="more">{one.roles.join(', ')}</td>
                </tr>
            ))}
        </tbody>
    </table>
);

const Issuers = ({ of }: { of: Rights['issuers'] }) => (
    <>
        <h2>Issuers</h2>
        <table>
            <thead><tr><th>Issuer</th><th>URL</th><th>Audiences</th><th class="more">Regions</th></tr></thead>
            <tbody>
                {of.map(one => (
                    <tr key={one.name}>
                        <th scope="row">{one.name}</th>
                        <td class="long"><Shown of={one.url} /></td>
                        <td class="long"><Lines of={one.audiences} none="" /></td>
                        <td class="more">{one.regions.join(', ') || 'all'}</td>
                    </tr>
                ))}
            </tbody>
        </table>
    </>
);
