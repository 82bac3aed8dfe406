using System.Net;
using Microsoft.Extensions.Configuration;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>A node that an upgrade restarts, whether it was set up by <c>init</c>, by <c>join</c> or by hand.</summary>
/// <param name="Http">Its HTTP port, as this machine reaches it.</param>
/// <param name="Certificate">Null without TLS.</param>
internal sealed record InstalledNode(SystemdService Service, string Http, CertificateFiles? Certificate)
{
    /// <summary>Null unless it is a hub node.</summary>
    public LocalMember? Member { get; init; }

    /// <summary>Throws <see cref="SetupException"/> if the node would not run with the new programs in that folder.</summary>
    public static async Task<InstalledNode> ReadAsync(SystemdService service, ArchiveFolder archive, string folder)
    {
        bool IsInside(string? path) => path?.StartsWith($"{folder}/", StringComparison.Ordinal) == true;

        // Another program, such as dotnet, may start the node.
        var command = (await Systemctl.ReadCommandAsync(service.Unit)).SkipWhile(word => !IsInside(word)).ToArray();
        if (command is not [var program, .. var arguments] || !archive.Contains(Path.GetRelativePath(folder, program)))
        {
            throw Refusal($"does not run the program in {folder}. In {SystemdHost.UnitFile}, set {SystemdService.ProgramOfUnit}, "
                + "and run 'systemctl daemon-reload'.");
        }

        try
        {
            var files = await Systemctl.FindSettingsFilesAsync(service.Unit);
            var lines = (await Systemctl.ReadListAsync(service.Unit, "Environment")).Concat(files.SelectMany(File.ReadLines));
            var (configuration, _) = QuicksilverProcess.Configuration(arguments, SystemdService.ParseSettings(lines));
            var values = configuration.GetSection(SettingsReader.SectionName).AsEnumerable().Select(setting => setting.Value);
            if (values.Concat(arguments).Concat(files).FirstOrDefault(IsInside) is { } inside)
            {
                throw Refusal($"uses {inside}, but {folder} is replaced as a whole. Move it, and give the node its new path.");
            }

            var settings = SettingsReader.Read(configuration, "Production").Nodes[0];
            return new(service, new IPEndPoint(settings.LocalAddress, settings.Ports.Http).ToString(), settings.Certificate)
            {
                Member = LocalMember.Of(settings),
            };
        }
        catch (Exception e) when (e is ConfigurationException or CertificateException)
        {
            throw Refusal($"would not start with the settings of its unit and of {service.SettingsFile}. {e.Message}");
        }

        SetupException Refusal(string reason) => new(
            $"Nothing was installed, because {service.Unit} {reason}\n"
            + $"To install without this node, first run 'systemctl disable --now {service.Unit}'.");
    }
}
