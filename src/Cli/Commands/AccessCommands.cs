using System.CommandLine;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Quicksilver.Api;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Trust;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs access add|set|key|role|remove|list|token</c></summary>
internal static class AccessCommands
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var access = new Command("access", "Gives applications and people limited rights");
        access.Subcommands.Add(Add(add));
        access.Subcommands.Add(Set(add));
        access.Subcommands.Add(Grant(add));
        access.Subcommands.Add(Revoke(add));
        access.Subcommands.Add(AddKey(add));
        access.Subcommands.Add(AccessKeyCommands.List(add));
        access.Subcommands.Add(AccessKeyCommands.Remove(add));
        access.Subcommands.Add(Role(add));
        access.Subcommands.Add(Remove(add));
        access.Subcommands.Add(List(add));
        access.Subcommands.Add(CertificateModeCommand.Build(add));
        access.Subcommands.Add(Token(add));
        access.Subcommands.Add(SecretCommands.Build(add));
        access.Subcommands.Add(IssuerCommands.Build(add));
        access.Subcommands.Add(TrustCommands.Trust(add));
        access.Subcommands.Add(TrustCommands.Distrust(add));
        access.Subcommands.Add(ExplainCommand.Build(add));
        access.Subcommands.Add(PrincipalCommands.WhoAmI(add));
        return access;
    }

    public static Argument<string> PrincipalArgument() => new("principal") { Description = "Name of the application or person: a-z, 0-9, '.', '_', '-'; at most 63 characters" };

    /// <summary>The options that say what somebody may do.</summary>
    private sealed class Rights
    {
        private readonly Option<string[]> _read = Scope("--read", "Read these keys");
        private readonly Option<string[]> _write = Scope("--write", "Put and delete these keys");
        private readonly Option<string[]> _evaluate = Scope("--evaluate", "Evaluate these flags over OFREP, without reading their definitions");
        private readonly Option<string[]> _manage = new("--manage") { Description = "Create, change and delete these keyspaces; '*' stands for any characters", HelpName = "KEYSPACE" };
        private readonly Option<bool> _operate = new("--operate") { Description = "See the state of nodes, and the names of all keyspaces" };
        private readonly Option<bool> _access = new("--access") { Description = "Read and change access rights" };
        private readonly Option<bool> _openPrefix = OpenPrefix.Option();

        private readonly Dictionary<AccessRight, Option<bool>> _ofCluster = new()
        {
            [AccessRight.Maintain] = new("--maintain") { Description = "See and change hub members, replication, nodes and shards" },
            [AccessRight.Audit] = new("--audit") { Description = "See who changed which key, in all keyspaces" },
            [AccessRight.Backup] = new("--backup") { Description = "Take backups, which have all data" },
            [AccessRight.Upstream] = new("--upstream") { Description = "For a region: report for the regions that replicate from it" },
        };

        private static Option<string[]> Scope(string name, string what) =>
            new(name) { Description = $"{what}: KEYSPACE or KEYSPACE/PREFIX, where '*' in the keyspace stands for any characters; repeat it for more", HelpName = "SCOPE" };

        public void AddTo(Command command, bool gives = true)
        {
            command.Options.Add(_read);
            command.Options.Add(_write);
            command.Options.Add(_evaluate);
            command.Options.Add(_manage);
            command.Options.Add(_operate);
            command.Options.Add(_access);
            _ofCluster.Values.ToList().ForEach(command.Options.Add);
            if (gives)
            {
                command.Options.Add(_openPrefix);
            }
        }

        public void ThrowIfOpen(ParseResult parsed, AccessRule? stored)
        {
            if (RightsChange.FindOpen(Read(parsed), stored) is var (open, problem) && !parsed.GetValue(_openPrefix))
            {
                throw new ArgumentException(
                    $"{problem} If that is meant, add --open-prefix. "
                    + $"For one folder, write: --{AccessRule.WordOf(open.Right)} {Shell.Word(open.Scope + "/")}");
            }
        }

        public List<AccessGrant> Read(ParseResult parsed)
        {
            var grants = new List<AccessGrant>();
            foreach (var (option, right) in new[] { (_read, AccessRight.Read), (_write, AccessRight.Write), (_evaluate, AccessRight.Evaluate), (_manage, AccessRight.Manage) })
            {
                foreach (var scope in parsed.GetValue(option) ?? [])
                {
                    grants.Add(RightsChange.ParseScope(right, scope)
                        ?? throw new FormatException($"{option.Name} is '{scope}'; it must be {RightsChange.FormOfScope(right)}."));
                }
            }

            grants.AddRange(from right in _ofCluster where parsed.GetValue(right.Value) select new AccessGrant(right.Key, "", default));
            grants.AddRange(parsed.GetValue(_operate) ? [new AccessGrant(AccessRight.Operate, "", default)] : []);
            grants.AddRange(parsed.GetValue(_access) ? [new AccessGrant(AccessRight.Access, "", default)] : []);
            return grants;
        }
    }

    private static Option<string[]> RoleOption() => new("--role") { Description = "Has the rights of this role, too; repeat it for more", HelpName = "NAME" };

    private static Command Add(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var (principal, rights, roles, limits) = (PrincipalArgument(), new Rights(), RoleOption(), new PrincipalLimitOptions());
        var output = SecretFile.Option(
            "Writes the credentials to this private file. Changes nothing if it has them, and the rights are the same");
        var verb = new Verb(
            "add", Needs.ChangeAccess, "Adds an application or person, and prints its credentials. Keep them secret",
            "qs access add checkout --read flags --write flags/shop/ --output checkout.key") { principal, roles, output };
        rights.AddTo(verb);
        limits.AddTo(verb);
        return add(verb, async (parsed, run) =>
        {
            var name = Check(parsed.GetRequiredValue(principal));
            var file = SecretFile.Open(run, parsed.GetValue(output));
            var rule = new AccessRule { Grants = rights.Read(parsed), Roles = RolesOf(parsed.GetValue(roles)) };
            rule = (await limits.ReadAsync(parsed, run))(rule);
            await run.Client.EnsureKeyspaceAsync(AccessPolicy.Keyspace.Value, run.Cancellation);
            await WarnOfMissingAsync(run, rule);
            var rows = run.Client.Keyspace(AccessPolicy.Keyspace.Value);
            Key[] keys = [AccessPolicy.PrincipalPrefix + name, AccessRows.TrustPrefix + name];
            if (await rows.GetManyAsync(keys, ReadOptions.Linearizable, run.Cancellation) is [null, not null])
            {
                await TrustCommands.ForgetAsync(run, name);
            }

            var held = file?.FindKeyOf(name, run.Client.Session!.Value.Cluster);
            if (file is not null && await PrincipalKeys.FindAsync(run, name) is { } found)
            {
                return RepeatedPrincipal.ProblemOf(run, found, rule, file, held) is { } problem
                    ? await RefuseAsync(run, problem)
                    : file.Report(run, file.AddAuthorities(AuthoritiesOf(run)) ? "added an authority" : null);
            }

            rights.ThrowIfOpen(parsed, stored: null);
            using var credentials = Credentials.Create(name, run.Client.Session!.Value.Cluster, AuthoritiesOf(run));

            // Order matters: after a commit of unknown outcome, a repeat finds the key in the file.
            file?.Write(credentials.ToString());
            var result = await PutAsync(run, AccessPolicy.PrincipalPrefix + name, rule with { Keys = [credentials.PublicKey] }, new() { IfAbsent = true });
            return result.Status == CommitStatus.ConditionFailed
                ? await RefuseAsync(run, RepeatedPrincipal.Refusal(name, file))
                : Print(run, credentials, file, $"added {name}");
        });
    }

    private static Command Set(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var (principal, rights, roles, limits) = (PrincipalArgument(), new Rights(), RoleOption(), new PrincipalLimitOptions());
        var verb = new Verb(
            "set", Needs.ChangeAccess, "Replaces the rights of an application or person, with immediate effect. Limits that are not given stay",
            "qs access set checkout --read flags", "qs access set checkout --read flags --expires never") { principal, roles };
        rights.AddTo(verb);
        limits.AddTo(verb);
        return add(verb, async (parsed, run) =>
        {
            var next = new AccessRule { Grants = rights.Read(parsed), Roles = RolesOf(parsed.GetValue(roles)) };
            var withLimits = await limits.ReadAsync(parsed, run);
            await ThrowIfNoPrincipalsAsync(run, parsed.GetRequiredValue(principal));
            await WarnOfMissingAsync(run, next);
            return await ChangeAsync(run, parsed.GetRequiredValue(principal), rule =>
            {
                rights.ThrowIfOpen(parsed, rule);
                return withLimits(rule) with { Grants = next.Grants, Roles = next.Roles };
            });
        });
    }

    private static Command Grant(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var (principal, rights, roles, limits) = (PrincipalArgument(), new Rights(), RoleOption(), new PrincipalLimitOptions());
        var verb = new Verb(
            "grant", Needs.ChangeAccess, "Adds rights or changes limits, and keeps all else",
            "qs access grant checkout --evaluate flags") { principal, roles };
        rights.AddTo(verb);
        limits.AddTo(verb);
        return add(verb, async (parsed, run) =>
        {
            var more = new AccessRule { Grants = rights.Read(parsed), Roles = RolesOf(parsed.GetValue(roles)) };
            var withLimits = await limits.ReadAsync(parsed, run);
            await ThrowIfNoPrincipalsAsync(run, parsed.GetRequiredValue(principal));
            await WarnOfMissingAsync(run, more);
            return await ChangeAsync(run, parsed.GetRequiredValue(principal), rule =>
            {
                rights.ThrowIfOpen(parsed, rule);
                return RightsChange.Grant(withLimits(rule), more);
            });
        });
    }

    private static Command Revoke(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var (principal, rights, roles) = (PrincipalArgument(), new Rights(), RoleOption());
        var verb = new Verb(
            "revoke", Needs.ChangeAccess, "Takes away rights or roles, named as for qs access grant, and keeps all else",
            "qs access revoke checkout --evaluate flags") { principal, roles };
        rights.AddTo(verb, gives: false);
        return add(verb, (parsed, run) => Revocation.RunAsync(
            run, Check(parsed.GetRequiredValue(principal)), new() { Grants = rights.Read(parsed), Roles = RolesOf(parsed.GetValue(roles)) }));
    }

    private static Command AddKey(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var principal = PrincipalArgument();
        var only = new Option<bool>("--only") { Description = "Removes all other keys, whose credentials are refused from then on" };
        var output = SecretFile.Option("Writes the credentials to this private file, in place of older ones of the same principal");
        return add(
            new Verb(
                "key", Needs.ChangeAccess, "Gives an application or person another key, and prints the new credentials",
                "qs access key checkout --output checkout.key", "qs access key checkout --only --output checkout.key") { principal, only, output },
            async (parsed, run) =>
            {
                var name = Check(parsed.GetRequiredValue(principal));
                await ThrowIfNoPrincipalsAsync(run, name);
                var file = SecretFile.Open(run, parsed.GetValue(output));
                _ = file?.FindKeyOf(name, run.Client.Session!.Value.Cluster);
                file?.RequireWritable();
                Credentials? credentials = null;
                try
                {
                    var changed = await TryChangeAsync(run, name, rule =>
                    {
                        credentials ??= Credentials.Create(name, run.Client.Session!.Value.Cluster, AuthoritiesOf(run));
                        return rule with { Keys = [.. parsed.GetValue(only) ? [] : rule.Keys, credentials.PublicKey] };
                    });
                    if (changed is not { } result)
                    {
                        return ExitCodes.Error;
                    }

                    // Order matters: the new key exists only here, and the report can take seconds.
                    file?.Write(credentials!.ToString());
                    var code = Print(run, credentials!, file, $"gave {name} a new key");
                    if (parsed.GetValue(only))
                    {
                        await RemovalReach.ReportAsync(run, result.Revision);
                    }

                    return code;
                }
                finally
                {
                    credentials?.Dispose();
                }
            });
    }

    private static Command Role(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var name = new Argument<string>("name") { Description = "Name of the role" };
        var rights = new Rights();
        var verb = new Verb(
            "role", Needs.ChangeAccess, "Sets the rights of a role, which others can have with --role",
            "qs access role readers --read '*'") { name };
        rights.AddTo(verb);
        return add(verb, async (parsed, run) =>
        {
            var role = Check(parsed.GetRequiredValue(name));
            var rule = new AccessRule { Grants = rights.Read(parsed) };
            await run.Client.EnsureKeyspaceAsync(AccessPolicy.Keyspace.Value, run.Cancellation);
            await WarnOfMissingAsync(run, rule);
            var row = await run.Client.Keyspace(AccessPolicy.Keyspace.Value).GetAsync(AccessPolicy.RolePrefix + role, ReadOptions.Linearizable, run.Cancellation);
            rights.ThrowIfOpen(parsed, row is not null && AccessRule.TryParse(row.Value.Span, out var stored, out _) ? stored : null);
            return run.Report(await PutAsync(run, AccessPolicy.RolePrefix + role, rule, new()), $"set role {role}");
        });
    }

    private static Command Remove(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var principal = PrincipalArgument();
        var isRole = new Option<bool>("--role") { Description = "The name is that of a role" };
        return add(
            new Verb(
                "remove", Needs.ChangeAccess, "Removes an application or person, or with --role a role",
                "qs access remove checkout") { principal, isRole },
            async (parsed, run) =>
            {
                var name = Check(parsed.GetRequiredValue(principal));
                var key = (parsed.GetValue(isRole) ? AccessPolicy.RolePrefix : AccessPolicy.PrincipalPrefix) + name;
                await (parsed.GetValue(isRole) ? Task.CompletedTask : TrustCommands.ForgetAsync(run, name));
                while (!parsed.GetValue(isRole) && await PrincipalKeys.FindAsync(run, name) is { } found)
                {
                    if (await found.TryWriteAsync(run, null) is { } result)
                    {
                        return await Removal.ReportAccessAsync(run, result, $"removed {name}");
                    }
                }

                return await Removal.RunAsync(
                    run, AccessPolicy.Keyspace, key, $"removed {name}",
                    $"{key} does not exist, so nothing was removed. See qs access list.", removesAccess: true);
            });
    }

    private static Command List(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add) => add(
        new Verb("list", Needs.ReadAccess, "Lists who may do what", "qs access list"),
        async (parsed, run) =>
        {
            run.EndWithReader();
            if (!await Trust.HiddenRights.KeyspaceExistsAsync(run))
            {
                return ExitCodes.Ok;
            }

            await foreach (var row in run.Client.Keyspace(AccessPolicy.Keyspace.Value).ScanAsync(cancellation: run.Cancellation))
            {
                var rule = AccessRule.TryParse(row.Entry.Value.Span, out var read, out _) ? read : null;
                if ((TrustCommands.LinesOf(row.Key, row.Entry.Text) ?? (rule is null ? null : Lines(rule, run.Corrections)))
                    is not { } lines)
                {
                    continue;
                }

                if (run.Json)
                {
                    run.WriteJson(json =>
                    {
                        json.WriteString("name", row.Key.ToString());
                        json.WriteNumber("keys", rule?.Keys.Count ?? 0);
                        json.WriteStartArray("rights");
                        foreach (var line in lines)
                        {
                            json.WriteStringValue(line);
                        }

                        json.WriteEndArray();
                    });
                }
                else
                {
                    run.WriteLine(row.Key.ToString());
                    foreach (var line in lines)
                    {
                        run.WriteLine($"  {line}");
                    }
                }
            }

            return ExitCodes.Ok;
        });

    /// <summary>Keys say nothing to people.</summary>
    private static IEnumerable<string> Lines(AccessRule rule, TimeCorrections times) =>
        (rule with { Keys = [], Expires = default }).Describe()
        .Concat(rule.Keys.Select(StaticSecret.IdOf).OfType<string>().Select(id => $"secret {id}"))
        .Concat(rule.Expires == LogTime.None ? [] : [$"until {times.ToDate(rule.Expires):u}"]);

    private static Command Token(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var file = new Argument<string>("file") { Description = "The credentials, as qs access add printed them" };
        return add(
            new Verb(
                "token", Needs.Local, "Prints a token for the header Authorization, good for 15 minutes. Needs no gateway",
                "qs access token checkout.key") { file },
            (parsed, run) =>
            {
                using var credentials = Credentials.Read(parsed.GetRequiredValue(file));
                StandardOutput.MakePrivate(run.Output);
                run.WriteLine(credentials.CreateToken(TimeProvider.System.GetUtcNow()));
                return Task.FromResult(ExitCodes.Ok);
            });
    }

    /// <summary>Whoever has credentials checks with it who answers.</summary>
    public static X509Certificate2Collection AuthoritiesOf(Invocation run) =>
        (run.Certificate is { } certificate ? CertificateFiles.Of(certificate).Authorities : run.Credentials ?? run.Token?.Authorities)
            is { } file ? TextFile.Parse(file, isStrict: false, Pem.ReadCertificates) : [];

    private static async Task WarnOfMissingAsync(Invocation run, AccessRule rule) =>
        (await RightsChange.FindMissingAsync(run.Client, rule, seesAllKeyspaces: !run.IsOfPrincipal, run.Cancellation)).ForEach(run.Warn);

    private static string[] RolesOf(string[]? roles) => Array.ConvertAll(roles ?? [], Check);

    public static string Check(string name) => NodeId.TryParse(name, out _) ? name : throw new FormatException($"'{name}' is not a name: a-z, 0-9, '.', '_', '-'; at most 63 characters.");

    private static ValueTask<CommitResult> PutAsync(Invocation run, string key, AccessRule rule, WriteOptions options) =>
        run.Client.Keyspace(AccessPolicy.Keyspace.Value).PutAsync(key, Encoding.ASCII.GetBytes(rule.ToString()), options, run.Cancellation);

    private static async Task<int> ChangeAsync(Invocation run, string name, Func<AccessRule, AccessRule> change)
    {
        AccessRule? written = null;
        if (await TryChangeAsync(run, name, rule => written = change(rule)) is not { } result)
        {
            return ExitCodes.Error;
        }

        if (RepeatedPrincipal.HasExpired(run, written!))
        {
            run.Warn($"'{name}' has expired, so it has no rights. To renew them, run: qs access grant {name} --expires 30d");
        }

        return run.Report(result, $"changed {name}");
    }

    /// <summary>
    /// Changes a row that exists, again where somebody else changed it meanwhile. Null if there is none, which is reported.
    /// </summary>
    private static async Task<CommitResult?> TryChangeAsync(Invocation run, string name, Func<AccessRule, AccessRule> change)
    {
        var key = AccessPolicy.PrincipalPrefix + Check(name);
        while (true)
        {
            if (await run.Client.Keyspace(AccessPolicy.Keyspace.Value).GetAsync(key, ReadOptions.Linearizable, run.Cancellation) is not { } entry
                || !AccessRule.TryParse(entry.Value.Span, out var rule, out _))
            {
                await RefuseAsync(run, Missing(name));
                return null;
            }

            if (await new PrincipalKeys(name, rule, entry.Revision).TryWriteAsync(run, change(rule)) is { } result)
            {
                return result;
            }
        }
    }

    private static string Missing(string name) => $"'{name}' does not exist. Add it with qs access add, or with qs access trust.";

    /// <summary>A new cluster lacks the keyspace of the rights. Its name would tell the user nothing.</summary>
    private static async Task ThrowIfNoPrincipalsAsync(Invocation run, string name)
    {
        if (await run.Client.Catalog.FindAsync(AccessPolicy.Keyspace.Value, ReadOptions.Linearizable, run.Cancellation) is null)
        {
            await Trust.HiddenRights.ThrowIfHiddenAsync(run);
            throw new QuicksilverException(QuicksilverErrorCode.KeyspaceNotFound, Missing(Check(name)));
        }
    }

    /// <param name="file">Has the credentials already, so that only the change is printed. Null to print the credentials.</param>
    private static int Print(Invocation run, Credentials credentials, SecretFile? file, string change)
    {
        if (run.Token is { Authorities: null })
        {
            run.Warn("these credentials lack the cluster's authority, because --authorities is not set. Append ca.pem to their file.");
        }

        if (file is not null)
        {
            return file.Report(run, change);
        }

        run.Write(Encoding.ASCII.GetBytes(credentials.ToString()));
        return ExitCodes.Ok;
    }

    private static async Task<int> RefuseAsync(Invocation run, string refusal)
    {
        await run.Errors.WriteLineAsync($"qs: {refusal}");
        return ExitCodes.Error;
    }
}
