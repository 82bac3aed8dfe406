// Who has which rights, and how each principal proves who it is.
import { useState } from 'preact/hooks';
import { get } from '../api';
import { hasPassed } from '../data';
import { count, many } from '../format';
import { useLoaded } from '../load';
import { Badge } from '../look';
import { Command, Failure } from '../parts';
import { type Asked, type Changed, ChangedNotice, RightDialog } from '../rights';
import { Shown } from '../shown';

interface Principal {
    name: string;
    /** With those of its roles. */
    rights: string[];
    /** The rights and roles of its own row, which can be removed. */
    given: string[];
    keys: number;
    secrets: number;
    rules: string[];
    expires: number | null;
}

interface Rights {
    mayChange: boolean;
    /** False if the cluster takes callers without a certificate or a token. */
    isEnforced: boolean;
    areCertificatesLimited: boolean;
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
    const { value, problem, again } = useLoaded(stop => get<Rights>('api/access', stop), [], 10);
    const [find, setFind] = useState('');
    const [asked, setAsked] = useState<Asked | null>(null);
    const [changed, setChanged] = useState<Changed | null>(null);
    const has = (one: Principal) => [one.name, ...one.rights, ...one.given, ...one.rules].some(text => text.includes(find.trim()));
    const found = value?.principals.filter(has) ?? [];
    return (
        <main>
            <h1>Rights</h1>
            <Failure problem={problem} />
            {value !== null && <Enforcement of={value} />}
            {changed !== null && <ChangedNotice of={changed} />}
            <div class="bar">
                <input type="search" aria-label="Find" placeholder="Principal, right or role" value={find}
                    onInput={event => setFind(event.currentTarget.value)} />
                <span class="grow" />
                <Command line="qs access list" />
            </div>
            {value !== null && (found.length === 0
                ? <p class="none">No principal.</p>
                : <Principals of={found.slice(0, maxRows)} ask={value.mayChange ? setAsked : null} />)}
            {found.length > maxRows && <p>These are the first {count(maxRows)} of {count(found.length)}.</p>}
            {value !== null && value.issuers.length > 0 && <Issuers of={value.issuers} />}
            {value?.mayChange === false && (
                <p class="soft">To change rights, use <code>qs access</code>, or start the dashboard with <code>--write-access</code>.</p>
            )}
            {asked !== null && (
                <RightDialog of={asked} close={() => setAsked(null)} done={result => {
                    setChanged(result);
                    again();
                }} />
            )}
        </main>
    );
}

function Enforcement({ of }: { of: Rights }) {
    if (!of.isEnforced) {
        return (
            <div class="notice attention" role="note">
                <p>
                    This cluster enforces no rights: it accepts callers without a certificate, and they may do everything.{' '}
                    <a href="#/manual/security/">Secure the cluster</a>
                </p>
            </div>
        );
    }

    return of.areCertificatesLimited
        ? <p class="soft">Certificates are not listed. A limited certificate has the rights of its principal, and any other has all rights.</p>
        : (
            <div class="notice attention" role="note">
                <p>
                    Every certificate of this cluster has all rights. The rights below limit only tokens and credentials.{' '}
                    <a href="#/manual/security/limit-the-certificates">Limit the certificates</a>
                </p>
            </div>
        );
}

/** Null where nothing may be changed. */
type Ask = ((asked: Asked) => void) | null;

const Principals = ({ of, ask }: { of: Principal[]; ask: Ask }) => (
    <table class="principals">
        <thead><tr><th>Principal</th><th>Rights</th><th>Signs in with</th>{ask && <th><span class="unseen">Actions</span></th>}</tr></thead>
        <tbody>{of.map(one => <Row key={one.name} of={one} ask={ask} />)}</tbody>
    </table>
);

function Row({ of, ask }: { of: Principal; ask: Ask }) {
    const { name: principal, expires, given } = of;
    const hasExpired = expires !== null && hasPassed(expires);
    const line = (text: string) => hasExpired ? <s><Shown of={text} /></s> : <Shown of={text} />;
    return (
        <tr>
            <th scope="row" class="long">
                {principal} {hasExpired && <Badge tone="failed">Expired</Badge>}
                {expires !== null && <small> {hasExpired ? 'since' : 'until'} {new Date(expires).toLocaleString('en-GB')}</small>}
            </th>
            <td class="long">
                {given.length === 0 && 'none'}
                {given.map(right => (
                    <div key={right}>
                        {line(right)}
                        {ask && (
                            <button type="button" class="quiet" aria-label={`Remove ${right} from ${principal}`}
                                onClick={() => ask({ principal, hasExpired, removed: right })}>Remove</button>
                        )}
                    </div>
                ))}
                {of.rights.filter(right => !given.includes(right)).map(right => <div key={right} class="soft">{line(right)} (from a role)</div>)}
                {hasExpired && <p>It has no rights until you renew it: <Command line={`qs access grant ${principal} --expires 30d`} /></p>}
            </td>
            <td class="long"><Lines of={proofsOf(of)} none="nothing" /></td>
            {ask && (
                <td class="actions">
                    <button type="button" aria-label={`Give a right to ${principal}`} onClick={() => ask({ principal, hasExpired, removed: null })}>
                        Give a right
                    </button>
                </td>
            )}
        </tr>
    );
}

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
