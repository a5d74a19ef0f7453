mail-subject = ملف تعريف VPN الخاص بك من { $name }
mail-title = ملف تعريف VPN الخاص بك
mail-greeting = مرحبًا { $person }،
mail-intro = أعدّت { $name } ملف تعريف VPN للحساب { $user }.
mail-how = افتح الرابط على الجهاز الذي سيستخدم شبكة VPN. تعرض الصفحة الخطوات التالية.
mail-button = إعداد شبكة VPN
mail-address = إذا لم يعمل الزر، فانسخ هذا العنوان إلى متصفحك:
mail-fact = { $label }: { $value }
