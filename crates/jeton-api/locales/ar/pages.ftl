### Arabic: the pages and the sheet. Machine-translated from en/pages.ftl.

## Dates. $time is 13:00, and $zone is CET.

date = { $day } { $month } { $year }، الساعة { $time } بتوقيت { $zone }
month =
    { $number ->
        [1] يناير
        [2] فبراير
        [3] مارس
        [4] أبريل
        [5] مايو
        [6] يونيو
        [7] يوليو
        [8] أغسطس
        [9] سبتمبر
        [10] أكتوبر
        [11] نوفمبر
       *[12] ديسمبر
    }
in-span = بعد { $span }
span-ago = قبل { $span }
under-a-minute = أقل من دقيقة
two-units = { $large } و{ $small }
days =
    { $count ->
        [zero] { $count } يوم
        [one] يوم واحد
        [two] يومين
        [few] { $count } أيام
        [many] { $count } يومًا
       *[other] { $count } يوم
    }
hours =
    { $count ->
        [zero] { $count } ساعة
        [one] ساعة واحدة
        [two] ساعتين
        [few] { $count } ساعات
        [many] { $count } ساعة
       *[other] { $count } ساعة
    }
minutes =
    { $count ->
        [zero] { $count } دقيقة
        [one] دقيقة واحدة
        [two] دقيقتين
        [few] { $count } دقائق
        [many] { $count } دقيقة
       *[other] { $count } دقيقة
    }
seconds =
    { $count ->
        [zero] { $count } ثانية
        [one] ثانية واحدة
        [two] ثانيتين
        [few] { $count } ثوانٍ
        [many] { $count } ثانية
       *[other] { $count } ثانية
    }

## On all pages.

contact = هل لديك أسئلة؟ جهة الاتصال: { $contact }
dont-share = يمكن لأي شخص لديه هذا الرابط أن يستخدمه. لا تشاركه.
nothing-used = لم يُستهلك أي استخدام.

## The page of a link.

share-title = ملف تعريف VPN للمستخدم { $user }
share-lead = يستخدم OpenVPN هذا الملف لتوصيلك بشبكتك.
in-app = <b>افتح هذه الصفحة أولًا في متصفحك</b>، مثل Chrome أو Safari: ابحث في القائمة عن «فتح في المتصفح». قد لا يحفظ هذا التطبيق الملف، فيُستنفد الرابط.
sign-in = تسجيل الدخول
kind-user-locked = ملف تعريف خاص بالمستخدم
kind-autologin = ملف تعريف بدخول تلقائي
kind-server-locked = ملف تعريف خاص بالخادم
asks-password = بكلمة مرورك
asks-nothing = دون كلمة مرور
asks-passphrase = بعبارة مرور مفتاحك
asks-name = الاسم وكلمة المرور
about-password = وهو مخصص لهذا المستخدم فقط، ويطلب كلمة المرور عند الاتصال.
about-nothing = وهو مخصص لهذا المستخدم فقط، ويتصل دون كلمة مرور، فاحتفظ به لنفسك.
about-passphrase = وهو مخصص لهذا المستخدم فقط، ويطلب عبارة مرور مفتاحه عند الاتصال.
about-name = وهو صالح لكل مستخدمي هذا الخادم، ويطلب اسم المستخدم وكلمة المرور عند الاتصال.
uses-left = المتبقي
uses-unit =
    { $count ->
        [zero] عملية استيراد أو تنزيل
        [one] عملية استيراد أو تنزيل
        [two] عمليتا استيراد أو تنزيل
        [few] عمليات استيراد أو تنزيل
        [many] عملية استيراد أو تنزيل
       *[other] عملية استيراد أو تنزيل
    }
unlimited = غير محدود
until-it-expires = حتى انتهاء الصلاحية
expires = تنتهي صلاحية الرابط
profile-valid-until = بعد الاستيراد، يظل ملف التعريف صالحًا حتى { $date }.
works-from = يعمل من
this-network-only = هذه الشبكة فقط
needs = يتطلب
others-reject = البرامج الأخرى ترفض الملف
or = أو
on-windows = على Windows
except-on-windows = باستثناء Windows
share-install = ثبّت { $app } إن لم يكن لديك بعد.
share-add = أضف ملف التعريف الخاص بك:
share-connect = شغّل اتصال VPN في التطبيق.
import = استيراد إلى OpenVPN Connect
download = تنزيل الملف
spends-last = الاستيراد أو التنزيل يستنفد الرابط، أما عرض هذه الصفحة فلا.
spends-one = كل استيراد أو تنزيل يستهلك استخدامًا واحدًا، أما عرض هذه الصفحة فلا.
spends-nothing = عرض هذه الصفحة لا يستهلك شيئًا.
rejected-option = ترفض تطبيقات VPN الحالية ملف التعريف هذا لأنه يحتوي على خيار لا تدعمه. أبلغ المسؤول قبل تنزيله.
needs-tap = تستخدم شبكة VPN هذه وضع TAP الذي لا تدعمه الهواتف ولا الأجهزة اللوحية ولا OpenVPN Connect. افتح هذا الرابط على حاسوب مثبّت عليه OpenVPN 2.
no-network-manager = على Linux لا تستطيع إعدادات الشبكة (NetworkManager) استيراد هذا الملف. استخدم { $command }
from-url = هل يطلب تطبيق VPN عنوان URL؟
from-url-how = الصق هذا العنوان في «استيراد من URL». لا ترسله إلى أحد، ففتحه يستهلك استخدامًا.
from-url-name = يطلب OpenVPN GUI اسم مستخدم أيضًا: اكتب أي اسم.
scan-title = لهاتفك
scan-code = رمز QR لاستيراد ملف التعريف هذا إلى OpenVPN Connect
scan-how = امسح هذا الرمز بكاميرا جهاز مثبّت عليه OpenVPN Connect.
page-in-client = هذا الرابط صفحة ويب وليس ملف التعريف. افتحه في متصفح: ستجد فيها الملف وعنوان الاستيراد.

## The page after the button.

download-title = ملف تعريف VPN الخاص بك
download-heading = جارٍ تنزيل ملف التعريف
download-lead = هو ملف ينتهي اسمه بـ { $ending }. بعد ذلك:
android-install = ثبّت <a>OpenVPN Connect</a> من Google Play.
android-open = افتح الملف من التنزيلات. إذا لم يحدث شيء، فافتح OpenVPN Connect واختر <b>Upload File</b>.
chromebook-open = افتح التطبيق، واختر <b>Upload File</b>، ثم حدّد الملف من التنزيلات.
phone-add = اضغط <b>Add</b> ثم المفتاح المجاور لملف التعريف.
ios-install = ثبّت <a>OpenVPN Connect</a> من App Store.
ios-open = افتح الملف في تطبيق <b>الملفات</b>، واضغط زر المشاركة واختر <b>OpenVPN</b>.
windows-install = ثبّت <a>OpenVPN Connect</a> أو عميل OpenVPN.
windows-open = انقر الملف نقرًا مزدوجًا لاستيراده. في عميل OpenVPN، انقر بالزر الأيمن أيقونته بجانب الساعة واختر <b>Import</b>.
desktop-connect = اختر <b>Connect</b>.
macos-install = ثبّت <a>OpenVPN Connect</a> أو { $app }.
macos-open = انقر الملف نقرًا مزدوجًا لاستيراده. على iPad، افتحه في تطبيق <b>الملفات</b>، واضغط زر المشاركة واختر <b>OpenVPN</b>.
linux-settings = افتح إعدادات الشبكة وأضف VPN <b>من ملف</b>.
linux-command = إذا رُفض الملف، أو لم يكن لديك سطح مكتب: { $command }
other-install = ثبّت <a>OpenVPN Connect</a> على الجهاز المراد توصيله.
other-open = افتح الملف به.
download-again = إذا لم يبدأ التنزيل أو انقطع، <a>فنزّله مرة أخرى</a>.
download-begun = بدأت هذا التنزيل قبل قليل. إذا لم يصل الملف، فنزّله مرة أخرى.
free-repeat = تكرار هذا التنزيل يعطيك ملف التعريف نفسه ولا يستهلك استخدامًا آخر. تنتهي هذه الإمكانية { $relative }.
download-once-more = تنزيل الملف مرة أخرى
download-for-another = تنزيل لجهاز آخر
has-private-key = يحتوي الملف على مفتاحك الخاص. لا تشاركه.

## The page where a link is pasted.

paste-title = استيراد ملف تعريف VPN
paste-heading = الصق الرابط الذي تلقيته
paste-lead = يصلك ملف تعريف VPN عبر رابط يرسله إليك المسؤول.
paste-wrong = هذا ليس الرابط المطلوب. انسخه كاملًا وحاول مرة أخرى.
paste-label = الرابط
paste-continue = متابعة

## The pages of refusals: a title, and its text.

try-again = حاول مرة أخرى
valid-on = يصبح صالحًا في { $date }، { $relative }.
expired-on = انتهت صلاحيته في { $date }، { $relative }.
not-found = الرابط غير موجود
not-found-text = ربما ضاع جزء من الرابط عند نسخه. افتحه مجددًا من الرسالة التي تلقيتها، أو اطلب رابطًا جديدًا من المسؤول.
open-itself = افتح الرابط نفسه
open-itself-text = بدأ موقع آخر هذا الطلب، لذلك رُفض. إذا أردت ملف التعريف، فافتح الرابط من الرسالة التي تلقيتها.
whole-file = نزّل الملف كاملًا
whole-file-text = لا يُسلَّم ملف التعريف على أجزاء. احذف الملف الناقص ونزّله مرة أخرى.
too-many = طلبات كثيرة جدًا
too-many-text =
    { $count ->
        [zero] وصلت طلبات كثيرة من شبكتك. حاول مرة أخرى.
        [one] وصلت طلبات كثيرة من شبكتك. انتظر ثانية واحدة وحاول مرة أخرى.
        [two] وصلت طلبات كثيرة من شبكتك. انتظر ثانيتين وحاول مرة أخرى.
        [few] وصلت طلبات كثيرة من شبكتك. انتظر { $count } ثوانٍ وحاول مرة أخرى.
        [many] وصلت طلبات كثيرة من شبكتك. انتظر { $count } ثانية وحاول مرة أخرى.
       *[other] وصلت طلبات كثيرة من شبكتك. انتظر { $count } ثانية وحاول مرة أخرى.
    }
bad-proxy = إعداد الخادم غير صحيح
bad-proxy-text = إما أن وكيلًا لم يمرّر عنوانك، وإما أن هذا الخادم يعامل جهازك خطأً على أنه وكيل. أبلغ المسؤول.
unreadable-address-text = مرّر الوكيل عنوانك بصيغة لا يستطيع هذا الخادم قراءتها. أبلغ المسؤول.
taken-for-proxy-text = يعامل هذا الخادم عنوانك خطأً على أنه عنوان أحد وكلائه. أبلغ المسؤول.
bad-request = رُفض الطلب
bad-request-text = لا يستطيع هذا الخادم الرد على مثل هذا الطلب. افتح الرابط من الرسالة التي تلقيتها.
incomplete = الطلب غير مكتمل
incomplete-text = كان الاتصال بطيئًا جدًا أو انقطع.
no-page = الصفحة غير موجودة
no-page-text = لا توجد صفحة كهذه. افتح الرابط من الرسالة التي تلقيتها.
not-yet = هذا الرابط غير صالح بعد
not-yet-text = افتحه مجددًا حينها.
expired = انتهت صلاحية هذا الرابط
ask-for-new = اطلب رابطًا جديدًا من المسؤول.
later = حاول لاحقًا
later-text = قد تكون ساعة هذا الخادم خاطئة، فلا يمكنه معرفة هل الرابط صالح الآن. إذا استمر ذلك، فأبلغ المسؤول.
network = غير صالح من شبكتك
network-text = يعمل هذا الرابط من شبكات معينة فقط، مثل شبكة المكتب. افتحه هناك أو اسأل المسؤول.
revoked = أُلغي هذا الرابط
invalid = لم يعد هذا الرابط صالحًا
before-ledger-text = صدر قبل أن يبدأ هذا الخادم عدّ الاستخدامات. اطلب رابطًا جديدًا من المسؤول.
not-permitted = غير مسموح
not-permitted-text = هذا الرابط لملف تعريف يتصل دون كلمة مرور (دخول تلقائي)، وهو غير مسموح لهذا المستخدم. اسأل المسؤول.
no-profile = ملف التعريف غير متاح
no-profile-text = الرابط صالح، لكن ملف التعريف غير متاح حاليًا. اسأل المسؤول.
profile-revoked = أُلغي ملف التعريف الذي نُزّل من هذا الرابط
used-up = استُنفد هذا الرابط
used-up-text = نُزّل ملف التعريف بعدد المرات التي يسمح بها الرابط. اطلب رابطًا جديدًا من المسؤول. وإذا لم تكن أنت من نزّله، فأبلغه بذلك.
expired-used-text = نُزّل ملف التعريف قبل انتهاء صلاحية الرابط. إذا لم تكن أنت من نزّله، فأبلغ المسؤول.
revoked-used-text = نُزّل ملف التعريف قبل إلغاء الرابط. إذا لم تكن أنت من نزّله، فأبلغ المسؤول.
file-still-works = إذا كنت قد نزّلت الملف، فهو ما زال يعمل. لن تحتاج إلى الرابط مرة أخرى.
file-import = إذا كنت قد نزّلت الملف، فإليك طريقة استيراده.
not-repeatable = لا يمكن تكرار هذا التنزيل
not-repeatable-text = يمكن استخدام الرابط مجددًا. تابع لتنزيل ملف التعريف مرة أخرى.
repeat-ended = انتهت إمكانية تكرار التنزيل.
repeat-revoked = أُلغي الجهاز المرتبط بهذا التنزيل.
shortly = حاول بعد قليل
shortly-text = لا يستطيع الخادم تسليم ملفات التعريف حاليًا.
unfinished-text = لم يُنهِ الخادم العمل في الوقت المحدد.

## The sheet.

sheet-title = شبكة VPN للمستخدم { $user }
sheet-install = ثبّت <b>OpenVPN Connect</b> على جهازك.
sheet-scan = امسح الرمز بكاميرا الجهاز.
sheet-step-password = اتصل باستخدام كلمة مرورك.
sheet-step-none = اتصل. لا حاجة إلى كلمة مرور، لذا حافظ على أمان الجهاز.
sheet-step-connect = اتصل.
sheet-step-name = اتصل باستخدام اسم المستخدم وكلمة المرور.
valid-for = عدد الاستخدامات
uses =
    { $count ->
        [zero] { $count } عملية استيراد أو تنزيل
        [one] عملية استيراد أو تنزيل واحدة
        [two] عمليتا استيراد أو تنزيل
        [few] { $count } عمليات استيراد أو تنزيل
        [many] { $count } عملية استيراد أو تنزيل
       *[other] { $count } عملية استيراد أو تنزيل
    }
any-uses = عدد غير محدود من عمليات الاستيراد
sheet-code = رمز QR لاستيراد ملف تعريف { $user }
sheet-type = لا توجد كاميرا؟ كحل أخير، اكتب هذا في متصفح الجهاز:
sheet-batch = الدفعة { $batch }
