import { render } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import 'uplot/dist/uPlot.min.css';
import './style.css';
import { me, Problem, whoAmI } from './api';
import { bytesOf, idOf } from './bytes';
import { Heading, InKeyspace, NoRight } from './frame';
import { may, mayRead, type OpenKeyspace } from './keyspace';
import { asProblem, LevelMark } from './parts';
import { AuditPage } from './pages/audit';
import { FlagPage } from './pages/flag';
import { FlagsPage } from './pages/flags';
import { HomePage, NotPermittedPage } from './pages/home';
import { HubPage } from './pages/hub';
import { KeyPage } from './pages/key';
import { KeysPage } from './pages/keys';
import { KeyspacesPage } from './pages/keyspaces';
import { ManualPage } from './pages/manual';
import { NodePage } from './pages/node';
import { OverviewPage } from './pages/overview';
import { ReadersPage } from './pages/readers';
import { RegionPage } from './pages/region';
import { RightsPage } from './pages/rights';
import { RolloutPage, RolloutsPage } from './pages/rollouts';
import { returnFromIssuer, signIn, SignInPage, Who } from './pages/signin';
import { VerifyPage } from './pages/verify';
import { WatchPage } from './pages/watch';
import { lastFlags } from './returning';
import { go, route } from './router';
import { plainKey, Shown } from './shown';
import { isAwaited, level, lost, now, overview, silence, watchClock, watchOverview } from './state';

const links: [string, string][] = [
    ['', 'Overview'], ['hub', 'Hub'], ['keyspaces', 'Keyspaces'], ['flags', 'Flags'], ['rollouts', 'Rollouts'], ['audit', 'Audit'],
    ['verify', 'Verify nodes'], ['rights', 'Rights'],
];

/** The server refuses these views to a person without the right. */
function mayOpen(view: string | undefined): boolean {
    return view === 'audit' ? may('ReadAudit') || me.value!.mayWrite
        : view === 'rights' ? may('ManageAccess')
        : may('SeeCluster') || ['keyspaces', 'flags', 'rollouts', 'manual'].includes(view ?? '');
}

function pageIn(keyspace: OpenKeyspace) {
    const [first, , view, ...rest] = route.value.path;

    // Empty parts of the address are parts of the key.
    const id = idOf(bytesOf(rest.join('/')));
    const key = `${keyspace.source}/${id}`;
    const isReadable = view === 'key' || view === 'flag' ? mayRead(keyspace, id) : keyspace.readable.length > 0;
    return first === 'rollouts' ? <RolloutPage keyspace={keyspace} />
        : view === 'readers' ? <ReadersPage keyspace={keyspace} />
        : !isReadable ? <><Heading of={keyspace} tab="Keys" /><NoRight of={keyspace} /></>
        : view === 'key' ? <KeyPage key={key} keyspace={keyspace} id={id} />
        : view === 'flag' ? <FlagPage key={key} keyspace={keyspace} id={id} />
        : view === 'watch' ? <WatchPage keyspace={keyspace} />
        : view === 'flags' ? <FlagsPage key={key} keyspace={keyspace} />
        : <KeysPage keyspace={keyspace} />;
}

function Page() {
    const [first, second, third] = route.value.path;
    if (!mayOpen(first) || (third === 'readers' && !may('SeeCluster'))) {
        return first === '' ? <HomePage /> : <NotPermittedPage />;
    }

    if (first === 'manual') {
        return <ManualPage page={second || 'README'} anchor={third ?? ''} />;
    }

    if (first === 'rights') {
        return <RightsPage />;
    }

    if ((first === 'hub' || first === 'regions') && isAwaited.value) {
        return <main><h1>Asking the cluster …</h1></main>;
    }

    if (first === 'regions' && second) {
        return third ? <NodePage key={third} region={second} name={third} /> : <RegionPage key={second} region={second} />;
    }

    if ((first === 'keyspaces' || first === 'rollouts') && second) {
        return <InKeyspace key={second} name={second}>{pageIn}</InKeyspace>;
    }

    if (first === 'rollouts') {
        return <RolloutsPage />;
    }

    if (first === 'keyspaces' || first === 'flags') {
        return <KeyspacesPage key={first} isForFlags={first === 'flags'} />;
    }

    return first === 'hub' ? <HubPage /> : first === 'audit' ? <AuditPage /> : first === 'verify' ? <VerifyPage /> : <OverviewPage />;
}

const focusContent = () =>
    (document.querySelector<HTMLElement>('main input[type=search]') ?? document.querySelector<HTMLElement>('main :is(a, button)'))?.focus();

addEventListener('keydown', event => {
    // For a key that is pressed in a shadow root, `target` is only the host.
    const isTyping = (event.composedPath()[0] as Element).closest('input, textarea, select, dialog, [contenteditable]') !== null;
    if (event.key === '/' && !event.ctrlKey && !event.metaKey && !isTyping) {
        event.preventDefault();
        focusContent();
    }
});

function Header() {
    const [first, second, third] = route.value.path;
    const isFlags = first === 'keyspaces' && (third === 'flags' || third === 'flag');
    const here = isFlags ? 'flags' : first === 'regions' ? '' : first;

    // Flags leads back to the keyspace whose flags were open last.
    const flags = useRef('#/flags');
    flags.current = isFlags ? lastFlags(second!) : flags.current;
    return (
        <header class="top">
            <button type="button" class="skip" onClick={focusContent}>Skip to the search or the content (key /)</button>
            <a class="status" href="#/" title={`Cluster ${me.value!.cluster ?? 'not reached yet'}`}>
                {me.value!.mayOperate && <LevelMark level={level.value} />}<span class="soft">Quicksilver</span>
                <b><Shown of={me.value!.clusterName} /></b>
            </a>
            <nav aria-label="Pages">
                {links.filter(([path]) => mayOpen(path)).map(([path, name]) => (
                    <a key={path} href={path === 'flags' ? flags.current : `#/${path}`} aria-current={here === path ? 'page' : undefined}>
                        {name}
                    </a>
                ))}
            </nav>
            <span class="grow" />
            <Who />
        </header>
    );
}

/** A line that broke for a moment is no news. */
const quietSeconds = 3;

function Lost() {
    if (lost.value === null || (overview.value !== null && silence.value < quietSeconds)) {
        return null;
    }

    return (
        <p class="lost" role="status">
            {lost.value.message}{' '}
            {overview.value !== null && `What you see is from ${new Date(now.value - silence.value * 1000).toLocaleTimeString('en-GB')}. `}
            This page goes on by itself.
        </p>
    );
}

/** What the view is about, for tabs and the history of the browser. */
function titleOf([first, second, third, ...rest]: string[]): string {
    const page = links.find(([path]) => path === first)?.[1] ?? 'Overview';
    return second === undefined || second === '' ? page
        : third === 'key' || third === 'flag' ? `${plainKey(idOf(bytesOf(rest.join('/'))))} · ${second}`
        : first === 'regions' && third ? third : second;
}

function App({ failure }: { failure: Problem | null }) {
    const isSignedIn = me.value !== null && me.value !== undefined;
    const mayOperate = isSignedIn && me.value!.mayOperate;
    useEffect(() => isSignedIn ? watchClock() : undefined, [isSignedIn]);
    useEffect(() => mayOperate ? watchOverview() : undefined, [mayOperate]);
    useEffect(() => {
        document.title = `${isSignedIn ? `${titleOf(route.value.path)} · ${me.value!.clusterName}` : 'Sign in'} · Quicksilver`;
    }, [isSignedIn, route.value]);
    return isSignedIn ? <><Header /><Lost /><Page /></> : <SignInPage failure={failure} />;
}

/** A ticket is used once, and leaves the address at once, and so the history of the browser. */
const ticket = location.hash.startsWith('#/') ? '' : location.hash.slice(1);
if (ticket !== '') {
    go('#/', true);
}

// An address with a key that is opened in this tab does not load the page by itself.
addEventListener('hashchange', () => /^#[^/]/.test(location.hash) && location.reload());

returnFromIssuer();

async function enter(): Promise<Problem | null> {
    try {
        await (ticket === '' ? whoAmI() : signIn(ticket));
        return null;
    } catch (error) {
        return asProblem(error);
    }
}

let failure = await enter();
while (failure?.status === 0) {
    render(<main class="signin"><h1>The dashboard does not answer</h1><p>This page tries again by itself.</p></main>, document.body);
    await new Promise(resolve => setTimeout(resolve, 2000));
    failure = await enter();
}

me.value ??= null;

// Who comes without a ticket has made no mistake.
render(<App failure={ticket === '' && failure?.status === 401 ? null : failure} />, document.body);
