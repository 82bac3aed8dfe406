using Microsoft.AspNetCore.Mvc;
using Microsoft.Extensions.Configuration;

namespace Quicksilver.Settings;

/// <summary>The action that <see cref="Requests"/> measures. MVC finds only public controllers.</summary>
public sealed class BannerController(IConfiguration settings) : ControllerBase
{
    public string? Show() => settings["Banner"];
}
