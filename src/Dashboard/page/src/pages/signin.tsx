import { useState } from 'preact/hooks';
import { changeSignIn, get, isLeaving, me, post, type Problem, signInNote, whoAmI } from '../api';
import { dropDrafts, hasDrafts, keepDrafts, leaveQuietly, mayLeave, mayLeaveView, store, stored } from '../kept';
import { useLoaded } from '../load';
import { asProblem, Command, Failure } from '../parts';
import { go } from '../router';
import { Shown } from '../shown';
import '../signin.css';

/** Exchanges a ticket for the cookie. */
export async function signIn(ticket: string): Promise<void> {
    await post('signin', { ticket });
    await whoAmI();
}

const checkSeconds = 30;

/** Opens the view that this tab had before it left for the issuer, and from now on keeps the sign-in and its rights current. */
export function returnFromIssuer(): void {
    const view = stored<string>('view');
    store('view', null);
    if (location.hash === '' && view?.startsWith('#/')) {
        go(view, true);
    }

    // Without a sign-in, this finds one that was made in another tab.
    const check = () => document.hidden || me.value?.principals.length === 0 || void whoAmI().catch(() => undefined);
    setInterval(() => me.value && check(), checkSeconds * 1000);
    document.addEventListener('visibilitychange', check);
    addEventListener('pageshow', event => event.persisted && isLeaving.value && location.reload());
}

/** People paste the whole address. */
const ticketIn = (text: string): string => text.trim().replace(/^.*#/s, '');

export function SignInPage({ failure }: { failure: Problem | null }) {
    const [problem, setProblem] = useState(failure);
    const ways = useLoaded(stop => get<{ issuer: string | null; hasKeys: boolean }>('signin/issuer', stop), [], checkSeconds);
    const issuer = ways.value?.issuer;
    const leave = () => {
        store('view', location.hash);
        leaveQuietly();
    };
    if (isLeaving.value) {
        return <main class="signin"><p class="brand">Quicksilver</p><h1>Renewing your sign-in</h1></main>;
    }

    return (
        <main class="signin">
            <p class="brand">Quicksilver</p>
            <h1>Sign in</h1>
            {(signInNote.value !== null || hasDrafts()) && (
                <p class="notice attention" role="status">
                    {signInNote.value} {hasDrafts() && 'Your draft is kept in this tab. You can save it after you have signed in.'}
                </p>
            )}
            <Failure problem={problem ?? ways.problem} />
            {issuer ? (
                <>
                    <p>Use your company account to see and change your flags and settings.</p>
                    {/* A draft that cannot be stored stays in this tab, and the sign-in gets another one. */}
                    <a class="button main" href="signin/start" target={mayLeave() ? '_self' : '_blank'}
                        onClick={leave}>Sign in with {issuer}</a>
                    {ways.value!.hasKeys && (
                        <details><summary>Use a key instead</summary><KeyForm label="Your key" isMain={false} fail={setProblem} /></details>
                    )}
                </>
            ) : (ways.value ?? ways.problem) !== null && (
                <>
                    <p>Open the whole address that the development cluster or this command has printed. It ends with a key.</p>
                    <Command line="qs dashboard" />
                    <KeyForm label="Or paste that address here, or your key if this dashboard is a service" isMain fail={setProblem} />
                </>
            )}
        </main>
    );
}

function KeyForm({ label, isMain, fail }: { label: string; isMain: boolean; fail: (problem: Problem) => void }) {
    const [text, setText] = useState('');
    const submit = (event: Event) => {
        event.preventDefault();
        signIn(ticketIn(text)).catch(error => fail(asProblem(error)));
    };
    return (
        <form onSubmit={submit}>
            <input type="text" autocomplete="username" value="dashboard" hidden readOnly />
            <label>{label}
                <input type="password" value={text} autocomplete="current-password" onInput={event => setText(event.currentTarget.value)} />
            </label>
            <button class={isMain ? 'main' : ''} disabled={text.trim() === ''}>Sign in</button>
        </form>
    );
}

// A sign-out loads the page again, so that no data stays in it.
signInNote.value = stored<string>('signed-out');
store('signed-out', null);

async function signOut(): Promise<void> {
    const pending = (await changeSignIn('out')).headers.get('Quicksilver-Pending');
    const note = 'You are signed out in this browser. Other dashboards learn of it when the hub has recorded it, which this one retries.';
    me.value = null;
    dropDrafts(null);
    store('signed-out', pending && `${note} ${decodeURIComponent(pending)}`);
}

async function actAs(principal: string): Promise<void> {
    await changeSignIn('as', { principal });
    keepDrafts(me.value!.name);
}

/** The user. A person has all their principals, and can choose one. All views change with that, so the page is loaded again. */
export function Who() {
    const [problem, setProblem] = useState<Problem | null>(null);
    const { name, principals, actsAs, mayWrite, version } = me.value!;
    const run = (change: Promise<void>) => void change.then(() => {
        leaveQuietly();
        location.reload();
    }, error => setProblem(asProblem(error)));
    return (
        <span class="who" title={`Version ${version}`}>
            {!mayWrite && <span class="tag">read only</span>}
            <Shown of={name} />
            {principals.length === 1 && ` as ${principals[0]} `}
            {principals.length > 1 && (
                <select aria-label="Act as" value={actsAs ?? '*'} onChange={event => run(actAs(event.currentTarget.value))}>
                    <option value="*">All my rights</option>
                    {principals.map(principal => <option key={principal} value={principal}>Only {principal}</option>)}
                </select>
            )}
            {principals.length > 0 && <button onClick={() => mayLeaveView() && run(signOut())}>Sign out</button>}
            {problem !== null && <span class="bad" role="alert"> {problem.message}</span>}
        </span>
    );
}
