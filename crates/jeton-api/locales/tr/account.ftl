### Turkish: the pages of users who sign in. Machine-translated from en/account.ftl.

## Before the sign-in.

welcome-title = VPN cihazlarınız
welcome-lead = Bu cihazda VPN’i kurmak veya diğer cihazlarınızı yönetmek için giriş yapın.
welcome-button = Şirket hesabıyla giriş yap
session-ended = Oturumunuz sona erdi. Devam etmek için yeniden giriş yapın.
not-revoked = Cihaz iptal EDİLMEDİ ve hâlâ bağlanabilir.
signed-out = Buradan çıkış yaptınız. Ortak bir bilgisayardaysanız şirket hesabınızdan da çıkış yapın.
not-signed-out = Çıkış YAPILMADI. Cihazlarınızın sayfasını açın ve oradan çıkış yapın.
paste-instead = Ya da aldığınız bir bağlantıyı yapıştırın
sign-in-at = VPN profilinizi almak için tarayıcıda { $address } adresinden giriş yapın. Bu sunucu parola kabul etmez.

## The list of devices.

signed-in-as = { $user } olarak giriş yapıldı
sign-out = Çıkış yap
no-devices = Henüz cihazınız yok.
device-unnamed = Adsız cihaz
device-valid-until = { $date } tarihine kadar geçerli
device-expired = Süresi { $date } tarihinde doldu
device-needs-profile = Bu cihaza yeni bir profil gerekiyor. Bu sayfayı o cihazda açın ve “Değiştir”i seçin.
device-needs-room = Bu cihaza yeni bir profil gerekiyor. Önce başka bir cihazı iptal edin veya yöneticinize başvurun.
device-due = Bu profilin süresi { $relative } doluyor.
device-never-connected = Bu cihaz hiç bağlanmadı. Profili gelmediyse “Değiştir”i seçin.
device-from-administrator = Bu cihazı yalnızca yöneticiniz iptal edebilir.
device-name = Cihazın adı
device-name-example = Örneğin: iş bilgisayarı
device-rename = Yeniden adlandır
device-save = Adı kaydet
device-renamed = Cihaz yeniden adlandırıldı.
device-replace = Değiştir
device-replace-text = Aynı cihaz veya başka bir cihaz için yeni bir profil alırsınız.
device-replace-revokes = Yeni profili içe aktardığınızda veya indirdiğinizde eskisi iptal edilir.
device-replace-button = Yeni profili al
device-revoke = İptal et
device-revoke-text = Kaybolan veya artık kullanılmayan bir cihazı iptal edin. Bu işlem geri alınamaz.
device-revoke-button = Bu cihazı iptal et
device-revoked = Cihaz iptal edildi. Kaybolduysa veya çalındıysa yöneticinize de bildirin.
device-unchecked = İptal kaydedildi, ancak bu sunucu cihazın engellendiğini doğrulayamadı. Cihaz kaybolduysa veya çalındıysa yöneticinize bildirin.
device-still-connects = Cihaz HÂLÂ bağlanabiliyor: iptal kaydedildi, ancak yürürlükte değil. Hemen yöneticinize bildirin.
device-older-profile = Bu eski profil hâlâ bağlanabilir. Aynı cihazda veya başka bir cihazda olabilir. O da kaybolduysa aşağıdan iptal edin veya yöneticinize bildirin.
device-older-certificate = Bu eski profil hâlâ bağlanabilir. Aynı cihazda veya başka bir cihazda olabilir. O da kaybolduysa iptal etmesi için yöneticinize bildirin.
device-old-profile = Eski profil
device-replaced = Bu profilin yerini { $device } aldı. Süresi dolana veya iptal edilene kadar çalışmaya devam eder.
device-old-revoked = Eski profil iptal edildi.
device-successor-works = Yeni profil { $device } çalışmaya devam ediyor. Cihaz kaybolduysa o profili de iptal edin.
device-link-works = Hâlâ geçerli bir bağlantınız var. Cihaz kaybolduysa veya çalındıysa biri bu bağlantıyı e-postanızda bulabilir, bu nedenle yöneticinizden iptal etmesini isteyin.
add-title = Cihaz ekle
add-count = Kullanılan cihazlar: { $used } / { $limit }.
over-limit = Kullanılan cihazlar: { $used }. Sınır { $limit } olduğundan cihaz ekleyemezsiniz, ancak birini değiştirebilirsiniz.
add-button = Bu cihazı ekle
limit-title = Cihaz sınırınıza ulaştınız
limit-text = Başka bir cihaz kurmak için cihazlarınızdan birini değiştirin veya iptal edin.
limit-replaced-text = Yer açmak için, yenisiyle değiştirilmiş olan eski { $device } profilini iptal edin.
limit-link-text = Önce cihazlarınızdan birini değiştirin veya iptal edin.
replaces-device = Bu bağlantı şu cihazın yerini alır: { $device }.
account-used-text = Profil indirildi. Size ulaşmadıysa cihazlarınızı açın ve “Değiştir”i seçin. Siz indirmediyseniz cihazı orada iptal edin.
account-new-link = Cihazlarınızın sayfasından yeni bir bağlantı alabilirsiniz.
my-devices = Cihazlarımı göster

## Refusals: a title, and its text.

sign-in-unavailable = Şu anda giriş yapılamıyor
sign-in-unavailable-text = Birazdan yeniden deneyin. Sürerse yöneticinize bildirin.
sign-in-failed = Giriş başarısız oldu
sign-in-lost-text = Giriş çok uzun sürdü, başka bir tarayıcıda başladı ya da bu tarayıcı çerezleri reddediyor. Lütfen baştan başlayın.
sign-in-denied-text = Girişten vazgeçildi ya da şirketinizin giriş hizmeti girişi reddetti. VPN’e ihtiyacınız varsa yöneticinize başvurun.
sign-in-invalid-text = Bu sunucu, şirketinizin giriş hizmetinin yanıtını kabul edemedi. Tekrarlanırsa yöneticinize bildirin.
no-access = VPN’e erişiminiz yok
not-admitted-text = Hesabınızın VPN’i kullanma izni yok. Yöneticinizden erişim isteyin.
too-many-groups-text = Hesabınız o kadar çok grupta ki giriş hizmeti bunları listelemedi. Yöneticinize bildirin.
blocked-text = Erişiminiz engellendi. Yöneticinize başvurun.
access-ended-text = Son erişim gününüz geçti. Yöneticinize başvurun.
needs-approval = Yöneticinizin hesabınızı onaylaması gerekiyor
name-taken-text = { $user } adı veya çok benzeri bu VPN’de zaten kullanılıyor.
name-unusable-text = Hesabınızın bu VPN’de kullanılabilecek bir adı yok.
name-unverified-text = Hesabınızın e-posta adresi doğrulanmamış.
names-unknown-text = Bu sunucu, adınızın kullanımda olup olmadığını şu anda denetleyemiyor.
send-code = Bu kodu yöneticinize gönderin, ardından yeniden giriş yapın:
refused-account = Hesap: { $user }
other-account = Başka bir hesapla giriş yap
change-refused = Hiçbir şey değiştirilmedi
other-site-text = İstek kendi cihaz sayfanızdan gelmedi ya da o sayfa güncel değil.
no-device-text = Böyle bir cihazınız yok. Daha önce iptal edilmiş olabilir.
bad-label-text = Cihaz adı en fazla { $limit } karakterlik tek bir satır olmalıdır.
no-new-profile-text = Bu sunucu şu anda size profil veremiyor. Yöneticinize başvurun.
change-unknown = Sunucu işlemi zamanında bitiremedi
change-unknown-text = Değişikliğin yapılıp yapılmadığını görmek için cihazlarınıza bakın.
test-finished = Test tamamlandı
test-finished-text = Sonuç terminalinizde. Bu sayfayı kapatabilirsiniz.

## The mail that asks such a user to renew a profile.

reminder-how = Bu sayfayı cihazda açın, şirket hesabınızla giriş yapın ve “Değiştir”i seçin.
