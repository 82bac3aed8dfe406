using Microsoft.Extensions.Configuration;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>The settings <c>Discovery</c>.</summary>
internal static class DiscoverySettings
{
    /// <summary>Null if none is set. Throws <see cref="ConfigurationException"/>.</summary>
    public static DiscoveryAccess? Read(IConfigurationSection section)
    {
        const string Name = $"{SettingsReader.SectionName}:Discovery";
        var (server, token, authorities) = (section["Discovery:Server"], section["Discovery:TokenFile"], section["Discovery:Authorities"]);
        if ((server ?? token ?? authorities) is null)
        {
            return null;
        }

        if (!Uri.TryCreate(server, UriKind.Absolute, out var url) || url is not { Scheme: "https", PathAndQuery: "/", UserInfo: "" })
        {
            throw new ConfigurationException(
                $"{Name}:Server", server, "set the only server that gets the token, such as https://kubernetes.default.svc.");
        }

        if (authorities is not null && !File.Exists(authorities))
        {
            throw new ConfigurationException($"{Name}:Authorities", authorities, "there is no such file.");
        }

        // The value is not shown: it may be the token itself.
        return File.Exists(token)
            ? new(url, token, authorities)
            : throw new ConfigurationException($"{Name}:TokenFile", "...", "set the path of a file that exists.");
    }
}
