using System.ComponentModel;
using System.Globalization;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Converts a key, name or position from and to text: for the keys of a dictionary in Newtonsoft.Json, and for binders.</summary>
internal sealed class TextConverter(Type type) : TypeConverter
{
    public override bool CanConvertFrom(ITypeDescriptorContext? context, Type sourceType) => sourceType == typeof(string);

    public override object? ConvertFrom(ITypeDescriptorContext? context, CultureInfo? culture, object value) =>
        value is string text ? ModelJsonConverter.Forms[type].FromJson(text) : base.ConvertFrom(context, culture, value);

    public override object? ConvertTo(ITypeDescriptorContext? context, CultureInfo? culture, object? value, Type destinationType) =>
        value is not null && destinationType == typeof(string)
            ? JsonParts.AsName(ModelJsonConverter.Forms[type].ToJson(value), type)
            : base.ConvertTo(context, culture, value, destinationType);
}
