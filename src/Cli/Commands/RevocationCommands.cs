using System.CommandLine;
using System.Security.Cryptography.X509Certificates;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs certificates revoke|revoked</c></summary>
internal static class RevocationCommands
{
    public static Command Revoke(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var file = new Argument<string>("file") { Description = "The certificate, in PEM, or the name of a node that has joined" };
        var undo = new Option<bool>("--undo") { Description = "Accepts the certificate again, after a revocation by mistake" };
        var force = new Option<bool>("--force")
        {
            Description = "Even if a hub member uses the certificate. The hub can lose its majority",
        };
        return add(
            new Verb(
                "revoke", Needs.ChangeAccess, "Makes all nodes reject a certificate and its renewals, and close its connections",
                "qs certificates revoke certificates/checkout.pem", "qs certificates revoke eu-1") { file, undo, force },
            async (parsed, run) =>
            {
                var (named, isUndo) = (parsed.GetRequiredValue(file), parsed.GetValue(undo));
                var isNode = Names.IsValid(named) && !File.Exists(named) && Path.GetExtension(named) is not (".pem" or ".crt");
                var (name, id) = isNode ? await FindMachineAsync(run, named, isUndo) : Read(run, named, isUndo);

                // To name the key has the effect of --force.
                if (name.IsOfHub && !isUndo && !parsed.GetValue(force) && !(isNode && named == id))
                {
                    await RequireUnusedAsync(run, name.Name, id, isFile: !isNode);
                }

                return await RevokeAsync(run, name, id, isUndo);
            });
    }

    private static async Task<int> RevokeAsync(Invocation run, PeerName name, string id, bool isUndo)
    {
        if (isUndo)
        {
            return await Removal.RunAsync(
                run, AccessPolicy.Keyspace, RevocationRows.Prefix + id, $"accepted key {id} of {name} again", $"Key {id} of {name} is not revoked. See qs certificates revoked.");
        }

        var cutOff = await CutOffNodes.FindAsync(run, name.Principal, [id]);
        var (access, key) = (run.Client.Keyspace(AccessPolicy.Keyspace.Value), RevocationRows.Prefix + id);
        await run.Client.EnsureKeyspaceAsync(AccessPolicy.Keyspace.Value, run.Cancellation);
        var result = await access.PutAsync(key, name.ToString(), new() { SkipUnchanged = true }, run.Cancellation);
        var code = run.Report(result, $"revoked key {id} of {name}", $"key {id} of {name} is revoked already");
        await (name.IsNode ? TellOfMachineAsync(run, name, id) : Task.CompletedTask);
        while (await PrincipalKeys.FindAsync(run, name.Principal) is { } owner && PrincipalKeys.KeyIds(owner.Rule.Keys).Contains(id))
        {
            // Whoever has the key of a joined certificate could still sign tokens with it.
            if (await owner.TryReplaceAsync(run, [.. owner.Rule.Keys.Where(other => KeyId.Of(other) != id)]) is not null)
            {
                await run.Errors.WriteLineAsync($"qs: also removed this key from '{owner.Name}'. Make a new one with qs access key.");
            }
        }

        await cutOff.PrintAsync(run);
        // A node that does not apply knows the revision of the row, and need not know the newest one.
        var row = result.Status == CommitStatus.Unchanged ? await access.GetAsync(key, cancellation: run.Cancellation) : null;
        await RemovalReach.ReportAsync(run, row?.Revision ?? result.Revision, isCertificate: true);
        return code;
    }

    /// <summary>A lost machine has taken its certificate with it, so the hub's rows tell its key.</summary>
    /// <param name="named">The name of a node, or the ID of its key.</param>
    private static async Task<(PeerName Name, string Id)> FindMachineAsync(Invocation run, string named, bool isUndo)
    {
        var ledger = await ReadLedgerAsync(run);
        var found = ledger.Machines.Where(row => row.Id.Name == named || row.Id.Key == named).DistinctBy(row => row.Id.Key).ToList();
        if (found is [])
        {
            throw new IOException($"'{named}' is neither a file nor a machine that has joined. Name the file of its certificate.");
        }

        var open = found.FindAll(row => ledger.Revoked.Contains(row.Id.Key) == isUndo);
        if (open.Count > 1)
        {
            var keys = open.OrderBy(row => row.Machine.AdmittedAt).Select(row => $"{row.Id.Key} (since {row.Machine.AdmittedAt:u})");
            var caution = !isUndo && open.Exists(row => row.Machine.Region == Invitation.HubRegion)
                ? " A key is revoked even if a hub member uses it, so name the last one only after that member has left the hub."
                : "";
            throw new ArgumentException(
                $"Several machines have joined as {named}. Name the key of one instead: {string.Join(", ", keys)}.{caution}");
        }

        var (id, machine) = open.Concat(found).First();
        var cluster = AccessCommands.AuthoritiesOf(run).FirstOrDefault()?.GetNameInfo(X509NameType.SimpleName, forIssuer: false) ?? "";
        return (new(cluster, RegionName.Parse(machine.Region), NodeId.Parse(id.Name)), id.Key);
    }

    private static async Task<JoinLedger> ReadLedgerAsync(Invocation run) => await Trust.HiddenRights.KeyspaceExistsAsync(run)
        ? await JoinLedger.ReadAsync(run.Client.Keyspace(AccessPolicy.Keyspace.Value), run.Cancellation)
        : new([], new HashSet<string>());

    private static async Task RequireUnusedAsync(Invocation run, NodeId name, string id, bool isFile)
    {
        var ledger = await ReadLedgerAsync(run);
        if (!ledger.Revoked.Contains(id))
        {
            var keys = ledger.Machines.Where(row => row.Id.Name == name.Value).OrderBy(row => row.Machine.AdmittedAt)
                .Select(row => row.Id.Key).ToList();
            await MemberSafeguard.RequireUnusedAsync(
                run, name, id, keys.LastOrDefault(), keys.Contains(id) ? $"run 'qs certificates revoke {id}'" : "add --force", isFile);
        }
    }

    /// <summary>Tells what else the holder of a revoked machine has.</summary>
    private static async Task TellOfMachineAsync(Invocation run, PeerName name, string id)
    {
        var ledger = await JoinLedger.ReadAsync(run.Client.Keyspace(AccessPolicy.Keyspace.Value), run.Cancellation);
        var own = ledger.Machines.Where(row => row.Id.Key == id).ToList();
        if (name.IsOfHub && ledger.Machines.Any(row => row.Machine.Region == Invitation.HubRegion))
        {
            run.Warn(FormerHubMachine.WhatRemains(name.Name));
        }
        else if (name.IsOfHub && ledger.Machines.Count > 0)
        {
            run.Warn($"{name.Name} had the authority's key, with which it can make any certificate. "
                + "Replace the authority: see docs/security.md.");
        }
        else if (own.Find(row => row.Machine.End is not null).Id is { } admitted)
        {
            run.Warn($"the credentials that {name.Name} had admit no more machines, and renew no certificate that has their own key. "
                + $"They keep the rights of {name.Principal}. "
                + $"Make new ones with 'qs access key {name.Principal}', "
                + $"join the other machines with them, and then run 'qs access remove-key {name.Principal} {admitted.Source}'.");
        }
        else if (own.Exists(row => row.Id.Source != MachineKey.NoSource))
        {
            run.Warn($"the token that {name.Name} had admits no more machines.");
        }
    }

    /// <summary>A certificate of another cluster or authority is an error: revoking it would change nothing.</summary>
    private static (PeerName Name, string Id) Read(Invocation run, string file, bool isUndo)
    {
        var now = TimeProvider.System.GetUtcNow();
        X509Certificate2Collection chain = [.. CertificateAuthority.ReadAll(file)];
        var name = PeerName.Of(chain[0])
            ?? throw new InvalidDataException($"'{file}' is not the certificate of a node or application. An authority is not revoked but removed from ca.pem.");
        var id = KeyId.Of(chain[0]);
        if (isUndo)
        {
            return (name, id);
        }

        if (run.IsOfPrincipal)
        {
            var authorities = AccessCommands.AuthoritiesOf(run);
            return authorities.Count == 0 ? throw new ArgumentException($"To check '{file}', set --authorities to the cluster's ca.pem.")
                : PeerCertificate.IsIssuedBy(authorities, chain[0], chain, now) ? (name, id)
                : throw new InvalidDataException($"'{file}' was not revoked: {ChainProblems.OtherAuthority}.");
        }

        PeerCertificate own;
        try
        {
            own = PeerCertificate.Load(CertificateFiles.Of(run.Certificate ?? throw new ArgumentException("To revoke a certificate, connect with another one: set --certificate.")), now);
        }
        catch (CertificateException e)
        {
            throw new ArgumentException(e.Message, e);
        }

        return own.ProblemOfOpen(chain[0], chain, now) is { } problem ? throw new InvalidDataException($"'{file}' was not revoked: {problem}.")
            : id == KeyId.Of(own.Own) ? throw new InvalidDataException($"'{file}' was not revoked: this command connects with it. Set --certificate to another one.")
            : (name, id);
    }

    public static Command List(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add) => add(
        new Verb("revoked", Needs.ReadAccess, "Lists the revoked certificates", "qs certificates revoked"),
        async (_, run) =>
        {
            run.EndWithReader();
            if (!await Trust.HiddenRights.KeyspaceExistsAsync(run))
            {
                return ExitCodes.Ok;
            }

            await foreach (var row in run.Client.Keyspace(AccessPolicy.Keyspace.Value).ScanAsync(cancellation: run.Cancellation))
            {
                if (RevocationRows.KeyIdOf(row.Key.Span) is not { } id)
                {
                    continue;
                }

                if (run.Json)
                {
                    run.WriteJson(json =>
                    {
                        json.WriteString("key", id);
                        json.WriteString("name", row.Entry.Text);
                        json.WriteNumber("revision", row.Entry.Revision.Value);
                    });
                }
                else
                {
                    run.WriteLine($"{id}  {row.Entry.Text}  since revision {row.Entry.Revision}");
                }
            }

            return ExitCodes.Ok;
        });
}
