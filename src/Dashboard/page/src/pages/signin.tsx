import { useState } from 'preact/hooks';
import { get, me, post, type Problem, whoAmI } from '../api';
import { useLoaded } from '../load';
import { asProblem, Command, Failure } from '../parts';
import { go } from '../router';
import { Shown } from '../shown';

/** Exchanges a ticket for the cookie. */
export async function signIn(ticket: string): Promise<void> {
    await post('signin', { ticket });
    await whoAmI();
}

const viewKey = 'view-before-sign-in';

/** The issuer sends the browser back to the first page, so this tab remembers the view that a link has named. */
function leaveForIssuer(): void {
    try {
        sessionStorage.setItem(viewKey, location.hash);
    } catch {
        // Storage is turned off in this browser.
    }
}

export function returnFromIssuer(): void {
    try {
        const view = sessionStorage.getItem(viewKey);
        sessionStorage.removeItem(viewKey);
        if (location.hash === '' && view?.startsWith('#/')) {
            go(view, true);
        }
    } catch {
        // Storage is turned off in this browser.
    }
}

/** People paste the whole address. */
const ticketIn = (text: string): string => text.trim().replace(/^.*#/s, '');

export function SignInPage({ failure }: { failure: Problem | null }) {
    const [text, setText] = useState('');
    const [problem, setProblem] = useState(failure);
    const issuer = useLoaded(stop => get<{ issuer: string | null }>('signin/issuer', stop), []).value?.issuer ?? null;
    const submit = async (event: Event) => {
        event.preventDefault();
        try {
            await signIn(ticketIn(text));
        } catch (error) {
            setProblem(asProblem(error));
        }
    };
    return (
        <main class="signin">
            <h1>Sign in</h1>
            {issuer !== null && <p><a class="button" href="signin/start" onClick={leaveForIssuer}>Sign in with {issuer}</a></p>}
            <p>{issuer === null ? 'On' : 'Or, on'} a machine that reaches the cluster, run</p>
            <Command line="qs dashboard" />
            <p>and open the address that it prints.</p>
            <form onSubmit={event => void submit(event)}>
                <input type="text" autocomplete="username" value="dashboard" hidden readOnly />
                <label>Or paste that address here, or your key if this dashboard is a service
                    <input type="password" value={text} autocomplete="current-password" onInput={event => setText(event.currentTarget.value)} /></label>
                <button class="main" disabled={text.trim() === ''}>Sign in</button>
            </form>
            <Failure problem={problem} />
        </main>
    );
}

/** The user, and for a person the choice of their principal. All views change with that, so the page is loaded again. */
export function Who() {
    const { name, principals, mayWrite, version } = me.value!;
    const send = (route: string, body: object) => void post(route, body).finally(() => location.reload());
    return (
        <span class="who" title={`Version ${version}`}>
            {!mayWrite && <span class="tag">read only</span>}
            <Shown of={name} />
            {principals.length === 1 && ` as ${principals[0]} `}
            {principals.length > 1 && (
                <select aria-label="Act as" onChange={event => send('signin/as', { principal: event.currentTarget.value })}>
                    {principals.map(principal => <option key={principal}>{principal}</option>)}
                </select>
            )}
            {principals.length > 0 && <button onClick={() => send('signin/out', {})}>Sign out</button>}
        </span>
    );
}
