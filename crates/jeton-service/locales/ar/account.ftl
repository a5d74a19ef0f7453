### Arabic: the pages of users who sign in. Machine-translated from en/account.ftl.

## Before the sign-in.

welcome-title = أجهزتك على شبكة VPN
welcome-lead = سجّل الدخول لإعداد VPN على هذا الجهاز أو لإدارة أجهزتك الأخرى.
welcome-button = تسجيل الدخول بحساب الشركة
session-ended = انتهت جلستك. سجّل الدخول مجددًا للمتابعة.
signed-out = سجّلت الخروج من هنا. إذا كان الحاسوب مشتركًا، فسجّل الخروج من حساب الشركة أيضًا.
paste-instead = أو الصق رابطًا تلقيته
sign-in-at = سجّل الدخول على { $address } في المتصفح للحصول على ملف تعريف VPN. لا يقبل هذا الخادم كلمات المرور.

## The list of devices.

signed-in-as = سجّلت الدخول باسم { $user }
sign-out = تسجيل الخروج
no-devices = ليست لديك أجهزة بعد.
device-unnamed = جهاز بلا اسم
device-valid-until = صالح حتى { $date }
device-expired = انتهت صلاحيته في { $date }
device-needs-profile = يحتاج هذا الجهاز إلى ملف تعريف جديد. افتح هذه الصفحة عليه واختر «استبدال».
device-from-administrator = لا يمكن إلغاء هذا الجهاز إلا من قِبل المسؤول.
device-name = اسم الجهاز
device-name-example = مثال: حاسوب العمل
device-rename = إعادة التسمية
device-save = حفظ الاسم
device-renamed = تم تغيير اسم الجهاز.
device-replace = استبدال
device-replace-text = ستحصل على ملف تعريف جديد، للجهاز نفسه أو لجهاز آخر.
device-replace-revokes = يُلغى ملف التعريف القديم عند استيراد الجديد أو تنزيله.
device-replace-button = الحصول على ملف التعريف الجديد
device-revoke = إلغاء الجهاز
device-revoke-text = ألغِ الجهاز إذا فُقد أو لم يعد مستخدمًا. لا يمكن التراجع عن ذلك.
device-revoke-button = إلغاء هذا الجهاز
device-revoked = أُلغي الجهاز. إذا فُقد أو سُرق، فأبلغ المسؤول أيضًا.
device-unchecked = تم تسجيل الإلغاء، لكن هذا الخادم لم يتمكن من التحقق من منع الجهاز. إذا فُقد الجهاز أو سُرق، فأبلغ المسؤول.
device-still-connects = ما زال بإمكان الجهاز الاتصال: تم تسجيل الإلغاء، لكنه غير نافذ. أبلغ المسؤول الآن.
device-older-profile = لا يزال ملف التعريف الأقدم هذا قادرًا على الاتصال. قد يكون على الجهاز نفسه أو على جهاز آخر. إذا فُقد أيضًا، فألغِه أدناه أو أبلغ المسؤول.
add-title = إضافة جهاز
add-count = الأجهزة المستخدمة: { $used } من { $limit }.
add-button = إضافة هذا الجهاز
limit-title = بلغت الحد الأقصى لعدد الأجهزة
limit-text = لإعداد جهاز آخر، استبدل أحد أجهزتك أو ألغِه.
limit-link-text = استبدل أحد أجهزتك أو ألغِه أولًا.
my-devices = عرض أجهزتي

## Refusals: a title, and its text.

sign-in-unavailable = لا يمكن تسجيل الدخول الآن
sign-in-unavailable-text = حاول مجددًا بعد قليل. إذا استمر ذلك، فأبلغ المسؤول.
sign-in-failed = لم ينجح تسجيل الدخول
sign-in-lost-text = استغرق تسجيل الدخول وقتًا طويلًا، أو بدأ في متصفح آخر، أو أن هذا المتصفح يرفض ملفات تعريف الارتباط. ابدأ من جديد.
sign-in-denied-text = أُلغي تسجيل الدخول، أو رفضته خدمة تسجيل الدخول في شركتك. إذا كنت تحتاج إلى VPN، فراجع المسؤول.
sign-in-invalid-text = تعذّر على هذا الخادم قبول رد خدمة تسجيل الدخول في شركتك. إذا تكرر ذلك، فأبلغ المسؤول.
no-access = ليست لديك صلاحية الوصول إلى VPN
not-admitted-text = حسابك ليس من الحسابات المسموح لها باستخدام VPN. اطلب الصلاحية من المسؤول.
too-many-groups-text = ينتمي حسابك إلى مجموعات كثيرة جدًا، فلم تسردها خدمة تسجيل الدخول. أبلغ المسؤول.
blocked-text = وصولك محظور. راجع المسؤول.
access-ended-text = انقضى آخر يوم لوصولك. راجع المسؤول.
needs-approval = يجب أن يؤكد المسؤول حسابك
name-taken-text = الاسم { $user }، أو اسم شديد الشبه به، مستخدم بالفعل في شبكة VPN هذه.
name-unusable-text = ليس لحسابك اسم يمكن استخدامه في شبكة VPN هذه.
name-unverified-text = لم يتم التحقق من عنوان البريد الإلكتروني لحسابك.
names-unknown-text = لا يستطيع هذا الخادم حاليًا التحقق مما إذا كان اسمك مستخدمًا.
send-code = أرسل هذا الرمز إلى المسؤول، ثم سجّل الدخول مجددًا:
refused-account = الحساب: { $user }
other-account = تسجيل الدخول بحساب آخر
change-refused = لم يتغير شيء
other-site-text = لم يأتِ الطلب من صفحة أجهزتك، أو أن تلك الصفحة قديمة.
no-device-text = ليس لديك هذا الجهاز. ربما أُلغي من قبل.
bad-label-text = يجب أن يكون اسم الجهاز سطرًا واحدًا لا يزيد عدد أحرفه على { $limit }.
no-new-profile-text = لا يستطيع هذا الخادم منحك ملف تعريف حاليًا. راجع المسؤول.
change-unknown = لم يُنهِ الخادم العمل في الوقت المحدد
change-unknown-text = راجع أجهزتك لتعرف هل تم التغيير.
test-finished = انتهى الاختبار
test-finished-text = النتيجة في الطرفية لديك. يمكنك إغلاق هذه الصفحة.

## The mail that asks such a user to renew a profile.

reminder-how = افتح هذه الصفحة على الجهاز، وسجّل الدخول بحساب الشركة، ثم اختر «استبدال».
