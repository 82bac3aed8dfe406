using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// Asks the hub to admit this machine. Throws <see cref="QuicksilverException"/>.
/// Invariant: a key is on the disk before the hub hears of it, and is deleted only if the hub has certainly not admitted it.
/// </summary>
internal sealed class TokenAdmission(JoinToken token, MachineLayout layout, SetupReport report, TimeProvider time)
{
    /// <summary>Longer than an election, or than the start of a hub that was set up a moment ago.</summary>
    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(60);

    private static readonly TimeSpan s_pause = TimeSpan.FromSeconds(1);

    /// <param name="name">Null lets the hub choose.</param>
    public async Task<MachineFiles> AskAsync(PlannedNode node, string? name, IReadOnlyList<string> hosts, bool hasOtherAuthority = false)
    {
        try
        {
            return await AskWithAsync(layout.NewestKey);
        }
        catch (QuicksilverException e) when (e.Reasons.HasFlag(ErrorReasons.RevokedKey))
        {
            ServiceUser.Delete(layout.NextKey);
            return await AskWithAsync(layout.NextKey);
        }

        Task<MachineFiles> AskWithAsync(string keyFile)
        {
            var made = Array.FindAll([keyFile, layout.Certificates, layout.Root], path => !Path.Exists(path));
            PrivateFiles.CreateDirectory(layout.Certificates);
            using var key = KeyFile.ReadOrMake(keyFile);
            var request = new AdmissionRequest(token.Secret, token.Region, OwnKey.Of(key, JoinToken.IdOf(token.Secret)), hosts)
            {
                Name = name, Member = node.IsHub ? node.Member : null,
                WasRevoked = keyFile == layout.NextKey, HasOtherAuthority = hasOtherAuthority,
            };
            return SendAsync(request, made);
        }
    }

    /// <param name="made">
    /// The file and the folders that were made for this request. They are deleted if its first attempt is refused.
    /// </param>
    private async Task<MachineFiles> SendAsync(AdmissionRequest request, string[] made)
    {
        var began = time.GetTimestamp();
        for (string? problem = null; ; await Task.Delay(s_pause, time))
        {
            try
            {
                return await new HubHttp(time).AdmitAsync(token, request, CancellationToken.None);
            }
            catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.AccessDenied && problem is null)
            {
                Array.ForEach(Array.FindAll(made, File.Exists), ServiceUser.Delete);
                Array.ForEach(Array.FindAll(made, Directory.Exists), folder => ServiceUser.Use(folder, () => Directory.Delete(folder)));
                throw;
            }
            catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.Unavailable && time.GetElapsedTime(began) < s_patience)
            {
                if (problem != e.Message)
                {
                    problem = e.Message;
                    report.Say($"{problem} Trying again for up to a minute.");
                }
            }
        }
    }
}
