### Chinese (Simplified): the pages and the sheet. Machine-translated from en/pages.ftl.

## Dates. $time is 13:00, and $zone is CET.

date = { $year }年{ $month }{ $day }日 { $time } { $zone }
month =
    { $number ->
        [1] 1月
        [2] 2月
        [3] 3月
        [4] 4月
        [5] 5月
        [6] 6月
        [7] 7月
        [8] 8月
        [9] 9月
        [10] 10月
        [11] 11月
       *[12] 12月
    }
in-span = { $span }后
span-ago = { $span }前
under-a-minute = 不到1分钟
two-units = { $large }{ $small }
days = { $count }天
hours = { $count }小时
minutes = { $count }分钟
seconds = { $count }秒

## On all pages.

contact = 如有疑问，请联系：{ $contact }
dont-share = 任何拿到此链接的人都能使用它。请勿分享。
nothing-used = 未消耗使用次数。

## The page of a link.

share-title = { $user } 的 VPN 配置文件
share-lead = OpenVPN 使用此文件将您连接到您的网络。
in-app = <b>请先在 Chrome 或 Safari 等浏览器中打开此页面</b>：在菜单中选择“在浏览器中打开”。此应用可能无法保存文件，而链接会因此用完。
sign-in = 登录方式
kind-user-locked = 用户专用配置文件
kind-autologin = 自动登录配置文件
kind-server-locked = 服务器通用配置文件
asks-password = 使用您的密码
asks-nothing = 无需密码
asks-passphrase = 使用密钥的口令
asks-name = 用户名和密码
about-password = 它仅供此用户使用，连接时需要输入密码。
about-nothing = 它仅供此用户使用，连接时无需密码，请勿交给他人。
about-passphrase = 它仅供此用户使用，连接时需要输入密钥的口令。
about-name = 它适用于此服务器的所有用户，连接时需要输入用户名和密码。
uses-left = 剩余次数
uses-unit = 导入或下载
unlimited = 不限
until-it-expires = 直到过期
expires = 链接过期时间
profile-valid-until = 导入后，配置文件的有效期至 { $date }。
works-from = 可用网络
this-network-only = 仅限此网络
needs = 需要
others-reject = 其他客户端会拒绝此文件
or = 或
on-windows = （仅限 Windows）
except-on-windows = （Windows 除外）
share-install = 如果尚未安装，请安装 { $app }。
share-add = 添加您的配置文件：
share-connect = 在应用中开启 VPN。
import = 导入到 OpenVPN Connect
download = 下载文件
spends-last = 导入或下载后链接即用完。查看此页面不会消耗次数。
spends-one = 每次导入或下载消耗一次。查看此页面不会消耗次数。
spends-nothing = 查看此页面不会消耗次数。
rejected-option = 此配置文件包含不受支持的选项，当前的 VPN 应用会拒绝它。请在下载前告知管理员。
needs-tap = 此 VPN 使用 TAP，手机、平板电脑和 OpenVPN Connect 均不支持。请在装有 OpenVPN 2 的电脑上打开此链接。
no-network-manager = 在 Linux 上，网络设置（NetworkManager）无法导入此文件。请使用 { $command }
from-url = VPN 应用要求输入 URL？
from-url-how = 请将此地址粘贴到“从 URL 导入”中。不要发给任何人：打开它会消耗一次。
from-url-name = OpenVPN GUI 还会要求输入用户名：输入任意名称即可。
scan-title = 在手机上使用
scan-code = 将此配置文件导入 OpenVPN Connect 的二维码
scan-how = 请用已安装 OpenVPN Connect 的设备的相机扫描此二维码。
page-in-client = 此链接是网页，不是配置文件。请在浏览器中打开：页面上有文件，以及用于从 URL 导入的地址。

## The page after the button.

download-title = 您的 VPN 配置文件
download-heading = 正在下载您的配置文件
download-lead = 这是一个名称以 { $ending } 结尾的文件。接下来：
android-install = 从 Google Play 安装 <a>OpenVPN Connect</a>。
android-open = 在下载内容中打开该文件。如果没有反应，请打开 OpenVPN Connect 并选择 <b>Upload File</b>。
chromebook-open = 打开应用，选择 <b>Upload File</b>，然后在下载内容中选择该文件。
phone-add = 点按 <b>Add</b>，再点按配置文件旁的开关。
ios-install = 从 App Store 安装 <a>OpenVPN Connect</a>。
ios-open = 在<b>文件</b>应用中打开该文件，点按共享按钮并选择 <b>OpenVPN</b>。
windows-install = 安装 <a>OpenVPN Connect</a> 或 OpenVPN 客户端。
windows-open = 双击文件即可导入。使用 OpenVPN 客户端时，请右键单击时钟旁的图标并选择<b>导入</b>。
desktop-connect = 选择<b>连接</b>（Connect）。
macos-install = 安装 <a>OpenVPN Connect</a> 或 { $app }。
macos-open = 双击文件即可导入。在 iPad 上，请在<b>文件</b>应用中打开它，点按共享按钮并选择 <b>OpenVPN</b>。
linux-settings = 打开网络设置，<b>从文件</b>添加 VPN。
linux-command = 如果文件被拒绝，或没有桌面环境：{ $command }
other-install = 在要连接的设备上安装 <a>OpenVPN Connect</a>。
other-open = 用它打开该文件。
download-again = 如果下载未开始或已中断，请<a>重新下载</a>。
download-begun = 您刚刚开始了此下载。如果没有收到文件，请重新下载。
free-repeat = 重复此下载会得到同一个配置文件，不会额外消耗次数。此机会将在{ $relative }结束。
download-once-more = 重新下载文件
download-for-another = 为另一台设备下载
has-private-key = 此文件包含您的私钥。请勿分享。

## The page where a link is pasted.

paste-title = 导入您的 VPN 配置文件
paste-heading = 请粘贴您收到的链接
paste-lead = 您的 VPN 配置文件通过管理员发送的链接获取。
paste-wrong = 这不是此类链接。请完整复制后重试。
paste-label = 链接
paste-continue = 继续

## The pages of refusals: a title, and its text.

try-again = 重试
valid-on = 它将于 { $date }（{ $relative }）生效。
expired-on = 它已于 { $date }（{ $relative }）过期。
not-found = 未找到链接
not-found-text = 复制时链接可能不完整。请从收到的消息中重新打开，或向管理员索取新链接。
open-itself = 请直接打开链接
open-itself-text = 此请求由其他网站发起，因此被拒绝。如需配置文件，请从收到的消息中打开链接。
whole-file = 请下载完整文件
whole-file-text = 配置文件不支持分段下载。请删除不完整的文件后重新下载。
too-many = 请求过多
too-many-text = 来自您所在网络的请求过多。请等待 { $count } 秒后重试。
bad-proxy = 服务器设置有误
bad-proxy-text = 代理未传递您的地址，或者此服务器将您的设备误认为代理。请告知管理员。
unreadable-address-text = 代理传递您的地址时使用了此服务器无法读取的格式。请告知管理员。
taken-for-proxy-text = 此服务器将您的地址误认为其代理的地址。请告知管理员。
bad-request = 请求被拒绝
bad-request-text = 此服务器无法响应此类请求。请从收到的消息中打开链接。
incomplete = 请求不完整
incomplete-text = 连接太慢或已断开。
no-page = 未找到页面
no-page-text = 此页面不存在。请从收到的消息中打开链接。
not-yet = 此链接尚未生效
not-yet-text = 请届时再打开。
expired = 此链接已过期
ask-for-new = 请向管理员索取新链接。
later = 请稍后再试
later-text = 此服务器的时钟可能不准，无法判断链接当前是否有效。如果问题持续，请告知管理员。
network = 在您的网络中无效
network-text = 此链接只能在特定网络（如办公室网络）中使用。请在那里打开，或咨询管理员。
revoked = 此链接已被撤销
invalid = 此链接已失效
before-ledger-text = 它签发于此服务器开始统计使用次数之前。请向管理员索取新链接。
not-permitted = 不允许
not-permitted-text = 此链接对应无需密码即可连接（自动登录）的配置文件，但此用户无权使用。请咨询管理员。
no-profile = 配置文件不可用
no-profile-text = 链接有效，但其配置文件目前不可用。请咨询管理员。
profile-revoked = 通过此链接下载的配置文件已被撤销
used-up = 此链接已用完
used-up-text = 配置文件的下载次数已达上限。请向管理员索取新链接。如果不是您下载的，请告知管理员。
expired-used-text = 配置文件已在链接过期前被下载。如果不是您下载的，请告知管理员。
revoked-used-text = 配置文件已在链接被撤销前被下载。如果不是您下载的，请告知管理员。
file-still-works = 如果您已下载该文件，它仍然有效，无需再使用此链接。
file-import = 如果您已下载该文件，可按以下步骤导入。
not-repeatable = 此下载无法重复
not-repeatable-text = 此链接可以再次使用。请继续以重新下载配置文件。
repeat-ended = 重复下载的机会已结束。
repeat-revoked = 此下载对应的设备已被撤销。
shortly = 请稍候重试
shortly-text = 服务器暂时无法提供配置文件。
unfinished-text = 服务器未能及时完成。

## The sheet.

sheet-title = { $user } 的 VPN
sheet-install = 在您的设备上安装 <b>OpenVPN Connect</b>。
sheet-scan = 用设备的相机扫描二维码。
sheet-step-password = 输入密码进行连接。
sheet-step-none = 进行连接。无需密码，请妥善保管设备。
sheet-step-connect = 进行连接。
sheet-step-name = 输入用户名和密码进行连接。
valid-for = 可用次数
uses = { $count } 次导入或下载
any-uses = 不限导入次数
sheet-code = 导入 { $user } 的配置文件的二维码
sheet-type = 没有相机？也可以在设备的浏览器中输入：
sheet-batch = 批次 { $batch }
