using System.Net;
using Microsoft.Extensions.Configuration;
using Quicksilver.Core;

namespace Quicksilver.Hosting;

/// <summary>A node that an upgrade restarts, whether it was set up by <c>init</c>, by <c>join</c> or by hand.</summary>
/// <param name="Http">Its HTTP port, as this machine reaches it.</param>
/// <param name="Certificate">Null without TLS.</param>
internal sealed record InstalledNode(SystemdService Service, string Http, CertificateFiles? Certificate)
{
    /// <summary>Its gateway port, as this machine reaches it.</summary>
    public required string Gateway { get; init; }

    /// <summary>Null unless it is a hub node.</summary>
    public LocalMember? Member { get; init; }

    /// <summary>Null unless <c>init</c> or <c>join</c> has set it up.</summary>
    public ServiceFolders? Folders { get; init; }

    /// <summary>Throws <see cref="SetupException"/> if the node would not run with the new programs in that folder.</summary>
    public static async Task<InstalledNode> ReadAsync(SystemdService service, ArchiveFolder archive, string folder)
    {
        // Another program, such as dotnet, may start the node.
        var command = (await Systemctl.ReadCommandAsync(service.Unit)).SkipWhile(word => !IsInside(word, folder)).ToArray();
        if (command is not [var program, .. var arguments] || !archive.Contains(Path.GetRelativePath(folder, program)))
        {
            throw Refusal(service, $"does not run the program in {folder}. In {SystemdHost.UnitFile}, set {SystemdService.ProgramOfUnit}, "
                + "and run 'systemctl daemon-reload'.");
        }

        return await ReadAsync(service, folder, arguments);
    }

    /// <inheritdoc cref="Of"/>
    public static async Task<InstalledNode> ReadAsync(SystemdService service, string folder, string[] arguments) => Of(
        service, folder, arguments, await Systemctl.ReadListAsync(service.Unit, "Environment"),
        await Systemctl.FindSettingsFilesAsync(service.Unit));

    /// <summary>Throws <see cref="SetupException"/> if this build would not start with the settings of a unit.</summary>
    /// <param name="environment">The unit's <c>Environment</c>, as <c>NAME=VALUE</c>.</param>
    /// <param name="files">Those of its <c>EnvironmentFile</c>.</param>
    public static InstalledNode Of(SystemdService service, string folder, string[] arguments, string[] environment, string[] files)
    {
        try
        {
            var lines = environment.Concat(files.SelectMany(File.ReadLines));
            var (configuration, _) = QuicksilverProcess.Configuration(arguments, SystemdService.ParseSettings(lines));
            var values = configuration.GetSection(SettingsReader.SectionName).AsEnumerable().Select(setting => setting.Value);
            if (values.Concat(arguments).Concat(files).FirstOrDefault(path => IsInside(path, folder)) is { } inside)
            {
                throw Refusal(service, $"uses {inside}, but {folder} is replaced as a whole. Move it, and give the node its new path.");
            }

            var settings = SettingsReader.Read(configuration, "Production").Nodes[0];
            return new(service, new IPEndPoint(settings.LocalAddress, settings.Ports.Http).ToString(), settings.Certificate)
            {
                Gateway = new IPEndPoint(settings.LocalAddress, settings.Ports.Gateway).ToString(),
                Member = LocalMember.Of(settings),
                Folders = settings is { KnownHub: not null, Certificate.Certificate: var certificate }
                    ? new(settings.DataDirectory, Path.GetDirectoryName(certificate)!)
                    : null,
            };
        }
        catch (Exception e) when (e is ConfigurationException or CertificateException)
        {
            throw Refusal(service, $"would not start with the settings of its unit and of {service.SettingsFile}. {e.Message}");
        }
    }

    private static bool IsInside(string? path, string folder) => path?.StartsWith($"{folder}/", StringComparison.Ordinal) == true;

    private static SetupException Refusal(SystemdService service, string reason) => new(
        $"Nothing was installed, because {service.Unit} {reason}\n"
        + $"To install without this node, first run 'systemctl disable --now {service.Unit}'.");
}
