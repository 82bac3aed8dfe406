using System.Globalization;
using System.Net;
using System.Net.NetworkInformation;
using Microsoft.Extensions.Configuration;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// Does in this process what a planned node does at its start, without its data and its certificate: it reads the settings, loads RocksDB,
/// opens the ports and writes in the folders. <see cref="ServiceTrial"/> runs it as the service. Throws <see cref="SetupException"/>,
/// <see cref="ConfigurationException"/> or <see cref="PortInUseException"/>.
/// </summary>
internal static class NodeTrial
{
    /// <summary>Only setup uses this command. Its arguments are the Raft endpoint and the held ports.</summary>
    public const string Command = "trial";

    /// <summary>The files that these settings name may not exist yet, or may be what the command is about to repair.</summary>
    private static readonly Setting[] s_ofFiles =
    [
        KnownSettings.Certificate, KnownSettings.CertificateKey, KnownSettings.Authorities, KnownSettings.Plain, KnownSettings.Authority,
        KnownSettings.HubMembersFile,
    ];

    /// <summary>The settings for checks. No node can run with them.</summary>
    /// <param name="planned">By their keys below <c>Quicksilver</c>.</param>
    public static NodeSettings Read(Dictionary<string, string> planned, string raft, MachineLayout layout)
    {
        Dictionary<string, string> trial = new(planned, StringComparer.OrdinalIgnoreCase) { [KnownSettings.AllowInsecure.Key] = "true" };
        Array.ForEach(s_ofFiles, setting => trial.Remove(setting.Key));
        var (list, standIn) = trial.GetValueOrDefault(KnownSettings.Role.Key) == "hub"
            ? (KnownSettings.HubMembers.Key, $"{trial.GetValueOrDefault(KnownSettings.NodeId.Key)}={raft}")
            : (KnownSettings.Upstreams.Key, "hub.invalid:30000");
        if (!trial.ContainsKey($"{list}:0"))
        {
            trial.TryAdd(list, standIn);
        }

        var values = trial.Select(setting => KeyValuePair.Create($"{Setting.Section}:{setting.Key}", (string?)setting.Value));
        var read = SettingsReader.Read(new ConfigurationBuilder().AddInMemoryCollection(values).Build(), "Production").Nodes[0];
        return (read with { Certificate = layout.Files, KnownHub = new(layout.MembersFile, new([])) }).AtCertifiedAddress();
    }

    /// <summary>The process of <see cref="Command"/>, which has the environment of the service.</summary>
    public static void RunAsService(string[] args)
    {
        if (args is not [_, var raft, .. var held])
        {
            throw new SetupException($"Only init and join run the command {Command}.");
        }

        var configuration = QuicksilverProcess.Configuration([]).All;
        var layout = new MachineLayout(SystemdHost.StateDirectory, isService: true);
        LogSettings.Check(configuration);
        var settings = Read(MachineLayout.SettingsIn(configuration.AsEnumerable()), raft, layout);
        Run(settings, layout, [.. held.Select(port => int.Parse(port, CultureInfo.InvariantCulture))]);
    }

    /// <param name="held">The ports that the running node of this machine will release when it restarts.</param>
    public static void Run(NodeSettings settings, MachineLayout layout, IReadOnlyCollection<int> held)
    {
        try
        {
            Storage.Native.NativeCall.Load();
            PortCheck.Require(NodeHost.PortsOf(settings).Select(
                port => held.Contains(port.Endpoint.Port) ? (port.Setting, new IPEndPoint(port.Endpoint.Address, 0)) : port));
        }
        catch (Storage.StorageException e)
        {
            throw new SetupException(e.Message, ExitCode.Storage);
        }
        catch (PortInUseException e) when (e.IsTaken)
        {
            throw e.WithAdvice(AdviceForTakenPort(e.Setting, settings));
        }
        catch (PortInUseException e) when (e.HasNoAddress && settings.BindAddress is null)
        {
            throw new SetupException(AdviceForMissingAddress(settings), ExitCode.PortInUse);
        }

        RequireWritable(settings.DataDirectory, $"Choose another --{KnownSettings.DataDirectory.Name}");
        RequireWritable(layout.Certificates, "Check the disk and the rights of that folder");
        foreach (var file in new[] { settings.Discovery?.TokenFile, settings.Discovery?.AuthoritiesFile }.OfType<string>())
        {
            File.OpenRead(file).Dispose();
        }
    }

    private static string AdviceForTakenPort(string setting, NodeSettings settings)
    {
        var option = setting == KnownSettings.HubMembers.Name ? "--raft-port PORT" : $"--{setting}=PORT";
        var why = settings is { HasOnlyName: true, BindAddress: null }
            ? $" The node would listen on all addresses, because {settings.Name!.Host} leads to {settings.Address} on this machine. "
                + $"To choose one, add --{KnownSettings.BindAddress.Name}=IP."
            : "";
        return $"Stop the process that uses it, or add {option}.{why}";
    }

    private static string AdviceForMissingAddress(NodeSettings settings)
    {
        var own = NetworkInterface.GetAllNetworkInterfaces().SelectMany(one => one.GetIPProperties().UnicastAddresses)
            .Select(one => one.Address).Where(address => !IPAddress.IsLoopback(address) && !address.IsIPv6LinkLocal).ToList();
        return $"This machine does not have the address {settings.Address}{(settings.Name is { } name ? $" of {name.Host}" : "")}"
            + $"{(own is [] ? "" : $", but {string.Join(", ", own)}")}. Repeat this command with the right --address. "
            + $"If other machines reach this one at {settings.Address} through address translation (NAT), "
            + $"add --{KnownSettings.BehindNat.Name}=true.";
    }

    /// <summary>The node creates a folder that is missing.</summary>
    private static void RequireWritable(string folder, string advice)
    {
        var existing = Path.GetFullPath(folder);
        while (!Path.Exists(existing) && Path.GetDirectoryName(existing) is { } parent)
        {
            existing = parent;
        }

        try
        {
            var options = new FileStreamOptions
            {
                Mode = FileMode.CreateNew, Access = FileAccess.Write, Options = FileOptions.DeleteOnClose | FileOptions.WriteThrough,
            };
            using var file = PrivateFiles.Open(Path.Combine(existing, $".trial-{Path.GetRandomFileName()}"), options);
            file.WriteByte(0);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            var cause = e is UnauthorizedAccessException
                ? "permission denied. That user must be able to enter each folder of the path"
                : e.Message.TrimEnd('.');
            throw new SetupException($"The user {Environment.UserName} cannot write in {folder}: {cause}. {advice}.");
        }
    }
}
